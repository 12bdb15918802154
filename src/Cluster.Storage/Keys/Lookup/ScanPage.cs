using System.Runtime.InteropServices;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys;

/// <summary>
/// The keys of one interval of the scan order at one moment. Their files are pinned until the page is disposed, so later writes and
/// merges do not change it. Any thread, one at a time.
/// </summary>
public sealed class ScanPage : IDisposable
{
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
}
