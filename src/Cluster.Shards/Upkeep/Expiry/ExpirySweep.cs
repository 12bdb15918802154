using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Platform.Threading;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Notifications;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Replica;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Upkeep.Expiry;

/// <summary>
/// Active expiry on the leader (S11): appends deletes for expired keys, a bounded number per round. Key names that are not in memory are
/// read by a worker, one read at a time. The keys that FLUSHDB has abandoned go the same way.
/// </summary>
internal sealed class ExpirySweep(
    ReplicaContext context, Term term, AbandonedKeys abandoned, WatchedKeys watched, ShardEvents events, Func<bool> mayAppend) : ReplicaPart
{
    /// <summary>Pause between rounds that find everything done.</summary>
    private const long PauseMicros = 100_000;

    /// <summary>Pause while there is more to do.</summary>
    private const long BusyPauseMicros = 10_000;

    private const int KeysPerRound = 512;

    private readonly ShardStore _store = context.Store;
    private readonly List<ExpiredKey> _found = [];
    private byte[] _key = new byte[256];
    private ExpiryCursor _cursor;
    private ExpiryRead? _reading;
    private long _nextAt;

    public override long DueAt =>
        (_store.ExpiringCount > 0 || _store.Databases.HasAbandonedKeys) && _reading is null && mayAppend() ? _nextAt : long.MaxValue;

    public override void Advance(long now)
    {
        if (now < DueAt) return;
        _found.Clear();
        long time = context.Hybrid.Now;
        _store.NextExpired(time, KeysPerRound, ref _cursor, _found);
        var cold = _store.IsCongested ? null : NextAbandoned();
        _nextAt = now + (_cursor.IsAtStart && cold is null ? PauseMicros : BusyPauseMicros);
        foreach (var key in _found)
        {
            var outcome = _store.ReadKeyFromMemory(key.Location, _key, out int length);
            if (outcome == ValueReadOutcome.Copied && length > _key.Length)
            {
                _key = new byte[length];
                outcome = _store.ReadKeyFromMemory(key.Location, _key, out length);
            }

            // The worker also reads the heads of collections with pages.
            if (outcome == ValueReadOutcome.Copied && !KeyTags.HasPages(key.Location.Tag)) Delete(_key.AsSpan(0, length), time);
            else (cold ??= []).Add(key.Location);
        }

        if (cold is null) return;
        var read = new ExpiryRead(_store, cold, context.Mailbox);
        if (context.Workers.TryRun(read)) _reading = read;
    }

    /// <summary>The names that were not in memory.</summary>
    public void ReadDone(ExpiryRead read)
    {
        if (read != _reading) return;
        _reading = null;
        if (!mayAppend()) return;
        long time = context.Hybrid.Now;
        foreach (var (key, place, head) in read.Keys) Delete(key, time, place, head);
    }

    /// <summary>Also retires a space that deletes cannot empty (C55). If the log refuses that, a later round tries again.</summary>
    private List<ValueLocation>? NextAbandoned()
    {
        var places = abandoned.Next(out int? stuck);
        if (stuck is { } space && context.Allows(Feature.RetiredSpaces) && !_store.Databases.Retired.Contains(space))
            _store.Appender.AppendRetirement(term, context.Stamp(), space);
        return places;
    }

    /// <summary>Checks the newest version, even a pending one. The key may have changed since it was found.</summary>
    private void Delete(ReadOnlySpan<byte> key, long time, ValueLocation headPlace = default, byte[]? head = null)
    {
        var lookup = _store.Find(key);
        bool hasPages = KeyTags.HasPages(lookup.Tag);
        bool isAbandoned = lookup.Found && _store.Databases.LabelOf(key) == DatabaseTable.None;
        if (!(isAbandoned || lookup.IsExpired(time)) || (hasPages && lookup.Location != headPlace)) return;
        // After `cluster repair`, a retired space may briefly have old heads, whose pages another key owns by now.
        bool ownsPages = hasPages && !(isAbandoned && _store.Databases.Retired.Contains(SpaceKeys.SpaceOf(key)));
        var result = _store.AppendExpiry(term, context.Stamp(), key, ownsPages ? head : null);
        if (!watched.IsEmpty) watched.Changed(_store.HashOf(key), result.Lsn);
        if (result.Appended) events.Expired(result.Lsn, key, lookup.Tag);
    }
}

/// <summary>Reads the names of expired keys. Comes back to the shard as a message.</summary>
internal sealed class ExpiryRead(ShardStore store, List<ValueLocation> places, IShardMailbox mailbox) : IBlockingWork, IShardEvent
{
    public List<(byte[] Key, ValueLocation Place, byte[]? Head)> Keys { get; } = [];

    public void Run()
    {
        byte[] key = new byte[256];
        foreach (var place in places)
        {
            try
            {
                var outcome = store.ReadKey(place, key, out int length);
                if (length > key.Length) outcome = store.ReadKey(place, key = new byte[length], out length);
                byte[]? head = KeyTags.HasPages(place.Tag) ? new byte[PageRange.HeadBytes] : null;
                if (outcome == ValueReadOutcome.Copied && head is not null)
                    outcome = store.ReadFromDisk(place, key.AsSpan(0, length), head);
                if (outcome == ValueReadOutcome.Copied) Keys.Add((key.AsSpan(0, length).ToArray(), place, head));
            }
            catch (Exception e) when (e is StorageException or IOException or InvalidOperationException or OutOfMemoryException)
            {
                // An unreadable key stays until its repair has failed. Then it goes, as by DEL, without its pages.
                if (store.Repair.IsLost(place, out byte[]? lost) && lost is not null) Keys.Add((lost, place, null));
            }
        }

        mailbox.Post(this);
    }
}
