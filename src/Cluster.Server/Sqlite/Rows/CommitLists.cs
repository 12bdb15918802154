using Cluster.Shards.Sources;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>
/// The change lists of a writer file's commits, until their syncs are captured. SQLite's count of commits numbers them. Thread-safe.
/// Invariant: a sync gets a list only if each of its commits has one.
/// </summary>
/// <param name="first">The count before the first commit of the lease.</param>
internal sealed class CommitLists(uint first)
{
    /// <summary>Beyond this, a commit gets no list.</summary>
    private const long BytesMax = 2L * ChangeList.BytesMax;

    private static readonly byte[] NoChanges = [ChangeList.Version];

    private readonly Dictionary<uint, byte[]> _lists = [];
    private long _bytes;

    /// <summary>The count before the statement that is running.</summary>
    private uint? _running;

    /// <summary>The count through which the commits are captured. Only the shipper uses it.</summary>
    public uint Captured { get; private set; } = first;

    /// <summary>Call before a statement that may commit.</summary>
    public void BeginStatement(uint count)
    {
        lock (_lists) _running = count;
    }

    /// <param name="list">That of its commits, if it has made any.</param>
    public void EndStatement(uint count, byte[]? list)
    {
        lock (_lists)
        {
            for (uint commit = _running!.Value; list is not null && commit != count && _bytes + list.Length <= BytesMax; list = NoChanges)
            {
                _lists[++commit] = list;
                _bytes += list.Length;
            }

            _running = null;
            Monitor.PulseAll(_lists);
        }
    }

    /// <summary>The list of the commits between two counts, or null. It waits for a statement that has committed and not ended.</summary>
    public byte[]? Join(uint after, uint through)
    {
        List<byte[]> found = [];
        lock (_lists)
        {
            while (_running is { } before && (int)(through - before) > 0) Monitor.Wait(_lists);
            for (uint commit = after; commit != through;)
            {
                if (!_lists.TryGetValue(++commit, out byte[]? list)) return null;
                found.Add(list);
            }
        }

        return ChangeList.Join(found);
    }

    public void Forget(uint through)
    {
        lock (_lists)
        {
            foreach (var (commit, list) in _lists)
                if ((int)(through - commit) >= 0 && _lists.Remove(commit)) _bytes -= list.Length;
        }

        Captured = through;
    }
}
