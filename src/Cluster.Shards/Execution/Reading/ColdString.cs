using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Reading;

/// <summary>A range of a string with pages, as an evaluation found it. Its files are pinned until a worker has read it (C10).</summary>
internal sealed class ColdString(ShardStore store, StringHead head) : IDisposable
{
    private readonly List<(StringPart Part, ValueLocation Location)> _parts = [];
    private readonly Dictionary<uint, ValuePin?> _pins = [];

    /// <summary>Of the whole string.</summary>
    public int Length => head.Length;

    public void Add(in StringPart part, ValueLocation location)
    {
        _parts.Add((part, location));
        if (!_pins.ContainsKey(location.File)) _pins.Add(location.File, store.Pin(location));
    }

    /// <summary>Blocks. Returns false if an uncommitted part was truncated.</summary>
    public bool TryCopy(int offset, Span<byte> to)
    {
        head.ClearHoles(offset, to);
        foreach (var (part, location) in _parts)
        {
            var room = to.Slice(part.At, part.Length);
            var outcome = store.ReadRangeFromDisk(location, part.Page.Span, part.Offset, room, out _, pin: _pins[location.File]);
            if (outcome != ValueReadOutcome.Copied) return false;
        }

        return true;
    }

    public void Dispose()
    {
        foreach (var pin in _pins.Values) pin?.Dispose();
    }
}
