using Cluster.Storage.Keys;

namespace Cluster.Storage;

public sealed partial class ShardStore
{
    /// <summary>How many keys a page may hold beyond the requested count. More than one bucket holds.</summary>
    private const int ScanSurplusMax = 256;

    /// <summary>
    /// Returns about <paramref name="count"/> keys, starting at a scan position. A page that includes pending records depends on
    /// <see cref="LastPendingLsn"/> and visits every pending operation. Owner only; no disk access.
    /// </summary>
    /// <param name="step">A power of two. Pages begin and end at its multiples.</param>
    public ScanPage TakeScanPage(uint from, int count, bool withPending, uint step = 1, int space = 0)
    {
        var keys = new List<ScannedKey>();
        var pending = withPending ? _state.Overlay : null;
        var end = pending is { WholeShardLsn.IsNone: false } || _state.Directory.Space(space) is not { } directory
            ? ScannedKey.EndPosition
            : directory.ScanAsWriter(from, count, step, pending, keys);
        pending?.CollectPuts(space, from, end, keys);
        while (keys.Count - ScanSurplusMax > count && end - from >= 2L * step)
        {
            end -= (end - from) / step / 2 * step;
            keys.RemoveAll(key => key.Position >= end);
            keys.TrimExcess();
        }

        return new ScanPage(_files, keys, end == ScannedKey.EndPosition ? 0 : (uint)end);
    }
}
