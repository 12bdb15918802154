using System.Buffers;
using System.Runtime.InteropServices;
using Cluster.Storage.Keys.Names;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// The keys of one interval of the scan order at one moment. Their files are pinned until the page is disposed, so later writes and
/// merges do not change it. Any thread, one at a time.
/// </summary>
internal sealed class ScanPage : IDisposable
{
    /// <summary>How many keys a page may hold beyond the requested count. More than one bucket holds.</summary>
    private const int ScanSurplusMax = 256;

    private const int SpareKeysMax = 16 << 10;

    /// <summary>A page reads so much ahead at most. A disk delivers it in about the time that a read for each key would take.</summary>
    private const long SweepBytesPerKey = 32 << 10, SweepBytesMin = 8 << 20;

    /// <summary>The list of a disposed page. A series of large pages would otherwise cause full collections.</summary>
    private static List<ScannedKey>? _spare;

    private readonly ValueFiles _files;
    private readonly Dictionary<uint, ValuePin?> _pins = [];
    private readonly NameTable _names;
    private readonly KeyDirectory? _directory;
    private readonly uint _from;
    private List<ScannedKey> _keys;
    private bool _isSorted;
    private bool _hasSwept;
    private NameWalk? _walk;

    /// <summary>The keys that the walk has passed.</summary>
    private int _walked;

    private byte[] _name = [];

    private ScanPage(ValueFiles files, NameTable names, KeyDirectory? directory, List<ScannedKey> keys, uint from, uint next)
    {
        (_files, _names, _keys, _from, Next) = (files, names, keys, from, next);
        _directory = directory;
        foreach (ref readonly var key in CollectionsMarshal.AsSpan(keys))
            CollectionsMarshal.GetValueRefOrAddDefault(_pins, key.Location.File, out _) ??= files.TryPin(key.Location);
    }

    /// <summary>Where the next page begins; 0 after the last.</summary>
    public uint Next { get; }

    public int Count => _keys.Count;

    /// <summary>The names that were not in the cache, with those that were read ahead.</summary>
    internal int NamesRead { get; private set; }

    /// <summary>Sorts the keys by position.</summary>
    public ReadOnlySpan<ScannedKey> InOrder()
    {
        var keys = CollectionsMarshal.AsSpan(_keys);
        if (_isSorted)
            return keys;
        var places = ArrayPool<ulong>.Shared.Rent(keys.Length);
        for (var i = 0; i < keys.Length; i++)
            places[i] = NameWalk.PlaceOf(keys[i].Hash);
        places.AsSpan(0, keys.Length).Sort(keys);
        ArrayPool<ulong>.Shared.Return(places);
        _isSorted = true;
        return keys;
    }

    /// <summary>
    /// Like <see cref="ShardStore.ReadKey"/>. A key is gone only if its record was pending and has been truncated. Blocks.
    /// </summary>
    public ValueReadOutcome ReadKey(ValueLocation location, Span<byte> key, out int keyLength, long now) =>
        ValueReader.ReadKey(_files, location, key, out keyLength, now, mayBlock: true, _pins[location.File]);

    public void Dispose()
    {
        EndWalk();
        foreach (var pin in _pins.Values)
            pin?.Dispose();
        if (_keys.Capacity is 0 or > SpareKeysMax)
            return;
        var keys = _keys;
        _keys = [];
        keys.Clear();
        Volatile.Write(ref _spare, keys);
    }

    /// <summary>The stored key at that index of <see cref="InOrder"/>, valid until the next call. Indexes should ascend.</summary>
    internal ValueReadOutcome ReadName(int index, bool mayBlock, out ReadOnlySpan<byte> name)
    {
        if (TryFindName(index, out name))
            return ValueReadOutcome.Copied;
        ref readonly var key = ref InOrder()[index];
        if (!_hasSwept && _directory is not null && _names.Sweep.IsDue(key.Position, Count))
        {
            if (!mayBlock)
                return ValueReadOutcome.NotInMemory;
            Sweep(_directory, key.Position);
            if (TryFindName(index, out name))
                return ValueReadOutcome.Copied;
        }

        NamesRead++;
        _names.Sweep.NameRead();
        var pin = mayBlock ? _pins[key.Location.File] : null;
        for (var room = 256; ;)
        {
            if (_name.Length < room)
                _name = new byte[room];
            var outcome = ValueReader.ReadKey(_files, key.Location, _name, out room, now: 0, mayBlock, pin);
            if (outcome != ValueReadOutcome.Copied)
                return outcome;
            if (room > _name.Length)
                continue;
            name = _name.AsSpan(0, room);
            _walk!.Add(key.Hash, name);
            return outcome;
        }
    }

    internal static ScanPage Take(KeyState state, ValueFiles files, uint from, int count, bool withPending, uint step, int space)
    {
        var keys = Interlocked.Exchange(ref _spare, null) ?? [];
        var pending = withPending ? state.Overlay : null;
        var directory = pending is { WholeShardLsn.IsNone: false } ? null : state.Directory.Space(space);
        var end = directory?.ScanPositions(from, count, step, pending, keys) ?? ScannedKey.EndPosition;
        pending?.CollectPuts(space, from, end, keys);
        while (keys.Count - ScanSurplusMax > count && end - from >= 2L * step)
        {
            end -= (end - from) / step / 2 * step;
            keys.RemoveAll(key => key.Position >= end);
            keys.TrimExcess();
        }

        var names = state.Names.TableOf(state.Directory, space);
        return new ScanPage(files, names, directory, keys, from, end == ScannedKey.EndPosition ? 0 : (uint)end);
    }

    private bool TryFindName(int index, out ReadOnlySpan<byte> name)
    {
        if (index < _walked)
            EndWalk();
        _walk ??= new NameWalk(_names, _from, hasAllKeys: true);
        WalkTo(index);
        return _walk.TryFind(InOrder()[_walked++].Hash, out name);
    }

    private void Sweep(KeyDirectory directory, uint position)
    {
        // The walk would later replace the sweep's blocks by its own versions.
        EndWalk();
        _hasSwept = true;
        NamesRead += _names.Sweep.Read(directory, _files, position, Math.Max(SweepBytesMin, Count * SweepBytesPerKey));
    }

    private void WalkTo(int index)
    {
        for (; _walked < index; _walked++)
            _walk!.TryFind(InOrder()[_walked].Hash, out _);
    }

    private void EndWalk()
    {
        if (_walk is null)
            return;
        WalkTo(Count);
        _walk.End(Next);
        _walk = null;
        _walked = 0;
    }
}
