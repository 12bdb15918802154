using System.Runtime.InteropServices;
using Cluster.Commands.Collections;
using Cluster.Platform.Memory;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.PubSub;

internal readonly record struct TrackingCounts(int Clients, int Keys, long Items, int Prefixes);

/// <summary>
/// Which clients of this node may have cached which keys. A key is entered before its read is submitted, and removed with its first
/// invalidation. Thread-safe. The broker calls it under its own lock, so it calls the broker only outside <see cref="_lock"/>.
/// </summary>
internal sealed class TrackingTable : IKeyListener
{
    public const int DefaultKeysMax = 1_000_000;

    /// <summary>Bounds the table when names are long or many clients read each key.</summary>
    private static long BytesMax => MemoryBudget.Scale(256L << 20);

    private const int KeyBytes = 80;
    private const int ItemBytes = 24;

    private readonly Lock _lock = new();
    private readonly Lock _switching = new();
    private readonly HashSet<Tracker> _trackers = [];
    private readonly HashSet<Tracker> _scripting = [];
    private readonly Dictionary<byte[], HashSet<Tracker>> _prefixes = new(NameComparer.Instance);
    private Dictionary<byte[], Readers> _keys = new(NameComparer.Instance);
    private Broker? _broker;
    private int _keysMax = DefaultKeysMax;
    private long _nameBytes;
    private long _items;

    /// <summary>Most keys have one reader, which needs no set.</summary>
    private record struct Readers(Tracker First, HashSet<Tracker>? Others);

    /// <summary>Above it keys are invalidated to make room. 0 means no limit.</summary>
    public int KeysMax
    {
        get => _keysMax;
        set
        {
            lock (_lock)
            {
                _keysMax = value;
                MakeRoom();
            }
        }
    }

    public TrackingCounts Counts
    {
        get
        {
            lock (_lock) return new TrackingCounts(_trackers.Count, _keys.Count, _items, _prefixes.Count);
        }
    }

    public void Start(Tracker tracker, IEnumerable<byte[]> prefixes, Broker broker)
    {
        lock (_switching)
        {
            lock (_lock)
            {
                _trackers.Add(tracker);
                foreach (byte[] prefix in prefixes)
                {
                    var trackers = CollectionsMarshal.GetValueRefOrAddDefault(_prefixes, prefix, out _) ??= [];
                    if (trackers.Add(tracker)) tracker.Prefixes.Add(prefix);
                }
            }

            if (_broker is null) (_broker = broker).Listen(this);
        }
    }

    public void Stop(Tracker tracker)
    {
        lock (_switching)
        {
            lock (_lock)
            {
                tracker.Session = null;
                _trackers.Remove(tracker);
                _scripting.Remove(tracker);
                foreach (byte[] prefix in tracker.Prefixes)
                    if (_prefixes[prefix].Remove(tracker) && _prefixes[prefix].Count == 0) _prefixes.Remove(prefix);
                if (_trackers.Count > 0) return;
                Clear();
            }

            _broker?.Listen(null);
            _broker = null;
        }
    }

    public void Remember(Tracker tracker, ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            tracker.HasKeys = true;
            var keys = _keys.GetAlternateLookup<ReadOnlySpan<byte>>();
            ref var readers = ref CollectionsMarshal.GetValueRefOrAddDefault(keys, key, out bool exists);
            if (!exists)
            {
                readers.First = tracker;
                _nameBytes += key.Length;
            }
            else if (readers.First == tracker || !TryAdd(readers.Others ??= [], tracker)) return;

            _items++;
            MakeRoom();
        }
    }

    /// <summary>The client sends a script, whose reads its shard will report.</summary>
    public void ExpectReads(Tracker tracker, Guid namedSession)
    {
        lock (_lock)
        {
            tracker.HasKeys = true;
            _scripting.Add(tracker);
            if (namedSession == Guid.Empty || namedSession == tracker.NamedSession) return;
            // A report for the previous session may still be on its way, and would find no reader.
            if (tracker.NamedSession != Guid.Empty) tracker.InvalidateAll();
            tracker.NamedSession = namedSession;
        }
    }

    public void Read(int shard, Guid reader, ReadOnlySpan<byte> key)
    {
        lock (_lock)
        {
            foreach (var tracker in _scripting)
                if (tracker.NamedSession == reader || tracker.Session!.Repeatable.Is(shard, reader)) Remember(tracker, key);
        }
    }

    public void Changed(int shard, Guid writer, KeyList keys)
    {
        lock (_lock)
        {
            foreach (var key in keys) Invalidate(key, shard, writer);
            foreach (var (prefix, trackers) in _prefixes) Broadcast(prefix, trackers, shard, writer, keys);
        }
    }

    /// <summary>
    /// A failover reports this once per shard. Clients that have read nothing in between hear of it once.
    /// The keys stay tracked then, because node-redis caches a reply that arrives together with this invalidation.
    /// </summary>
    public void AllChanged(bool isFlush)
    {
        lock (_lock)
        {
            if (isFlush) Clear();
            else InvalidateByName();
            foreach (var tracker in _trackers)
            {
                if (tracker.HasKeys || tracker.Mode == TrackingMode.Broadcast) tracker.InvalidateAll();
                tracker.HasKeys = false;
            }
        }
    }

    /// <summary>For the clients that need it, unless the names could fill their buffers.</summary>
    private void InvalidateByName()
    {
        var named = _trackers.Where(tracker => tracker.HasKeys && ClientLibraries.NeedsNamedInvalidations(tracker.Session!)
            && _nameBytes + (long)_keys.Count * KeyBytes <= tracker.NamedBytesMax).ToHashSet();
        if (named.Count == 0) return;
        foreach (var (key, readers) in _keys.ToArray())
            if (named.Contains(readers.First) || readers.Others?.Any(named.Contains) == true) Invalidate(key, shard: 0, Guid.Empty);
        // A report of what a script has read may be lost, so its client needs the null invalidation too.
        foreach (var tracker in named) tracker.HasKeys = _scripting.Contains(tracker);
    }

    private static void Broadcast(byte[] prefix, HashSet<Tracker> trackers, int shard, Guid writer, KeyList keys)
    {
        int count = 0;
        long bytes = 0;
        foreach (var key in keys)
            if (key.StartsWith(prefix)) (count, bytes) = (count + 1, bytes + key.Length);
        if (count == 0) return;
        foreach (var tracker in trackers)
            if (!tracker.Ignores(shard, writer)) tracker.Invalidate(keys, prefix, count, bytes);
    }

    /// <summary>Ended trackers go before the set grows. A key that never changes would otherwise keep every client that read it.</summary>
    private bool TryAdd(HashSet<Tracker> readers, Tracker tracker)
    {
        if (readers.Count == readers.Capacity && !readers.Contains(tracker))
        {
            _items -= readers.RemoveWhere(static reader => reader.Session is null);
            readers.EnsureCapacity(2 * readers.Count);
        }

        return readers.Add(tracker);
    }

    private void Invalidate(ReadOnlySpan<byte> key, int shard, Guid writer)
    {
        if (!_keys.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(key, out byte[]? name, out var readers)) return;
        _nameBytes -= key.Length;
        Tell(readers.First, name, shard, writer);
        if (readers.Others is null) return;
        foreach (var tracker in readers.Others) Tell(tracker, name, shard, writer);
    }

    private void Tell(Tracker tracker, byte[] key, int shard, Guid writer)
    {
        // A client that is not told keeps its entry. It may have read the key again since its write.
        if (tracker.Ignores(shard, writer) && _keys.TryAdd(key, new Readers(tracker, null)))
        {
            _nameBytes += key.Length;
            return;
        }

        _items--;
        tracker.Invalidate(key);
    }

    /// <summary>Evicts a run of keys from a random place. Finding that place takes long, so it evicts more than is needed now.</summary>
    private void MakeRoom()
    {
        while ((_keysMax > 0 && _keys.Count > _keysMax) || _nameBytes + (long)_keys.Count * KeyBytes + _items * ItemBytes > BytesMax)
        {
            int count = Math.Max(_keysMax > 0 ? _keys.Count - _keysMax : 0, 1 + _keys.Count / 256);
            foreach (byte[] key in _keys.Keys.Skip(Random.Shared.Next(_keys.Count - count + 1)).Take(count).ToArray())
                Invalidate(key, shard: 0, writer: Guid.Empty);
        }
    }

    private void Clear()
    {
        if (_keys.Count > 0) _keys = new Dictionary<byte[], Readers>(NameComparer.Instance);
        _nameBytes = _items = 0;
    }
}
