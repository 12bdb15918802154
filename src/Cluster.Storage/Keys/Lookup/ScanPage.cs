using System.Runtime.InteropServices;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys;

/// <summary>
/// The keys of one interval of the scan order at one moment. Their files are pinned until the page is disposed, so later writes and
/// merges do not change it. Any thread, one at a time.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ScanPage : IDisposable
{
    /// <summary>How many keys a page may hold beyond the requested count. More than one bucket holds.</summary>
    private const int ScanSurplusMax = 256;

    private readonly ValueFiles _files;
    private readonly List<ScannedKey> _keys;
    private readonly Dictionary<uint, ValuePin?> _pins = [];

    internal ScanPage(ValueFiles files, List<ScannedKey> keys, uint next)
    {
        _files = files;
        _keys = keys;
        Next = next;
        foreach (var (_, location) in keys)
            CollectionsMarshal.GetValueRefOrAddDefault(_pins, location.File, out _) ??= files.TryPin(location);
    }

    /// <summary>Where the next page begins; 0 after the last.</summary>
    public uint Next { get; }

    public int Count => _keys.Count;

    /// <summary>Sorts the keys by position.</summary>
    public ReadOnlySpan<ScannedKey> InOrder()
    {
        _keys.Sort(static (left, right) => left.Position.CompareTo(right.Position));
        return CollectionsMarshal.AsSpan(_keys);
    }

    /// <summary>
    /// Like <see cref="ShardStore.ReadKey"/>. A key is gone only if its record was pending and has been truncated. Blocks.
    /// </summary>
    public ValueReadOutcome ReadKey(ValueLocation location, Span<byte> key, out int keyLength, long now) =>
        ValueReader.ReadKey(_files, location, key, out keyLength, now, mayBlock: true, _pins[location.File]);

    public void Dispose()
    {
        foreach (var pin in _pins.Values)
            pin?.Dispose();
    }

    internal static ScanPage Take(KeyState state, ValueFiles files, uint from, int count, bool withPending, uint step, int space)
    {
        var keys = new List<ScannedKey>();
        var pending = withPending ? state.Overlay : null;
        var end = pending is { WholeShardLsn.IsNone: false } || state.Directory.Space(space) is not { } directory
            ? ScannedKey.EndPosition
            : directory.ScanAsWriter(from, count, step, pending, keys);
        pending?.CollectPuts(space, from, end, keys);
        while (keys.Count - ScanSurplusMax > count && end - from >= 2L * step)
        {
            end -= (end - from) / step / 2 * step;
            keys.RemoveAll(key => key.Position >= end);
            keys.TrimExcess();
        }

        return new ScanPage(files, keys, end == ScannedKey.EndPosition ? 0 : (uint)end);
    }
}
