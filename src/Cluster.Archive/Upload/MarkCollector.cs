using System.Numerics;

namespace Cluster.Archive.Upload;

/// <summary>
/// Collects the <see cref="ArchiveMarks"/> of a stream of records whose end is not known in advance. Keeps the first and the latest
/// multiple of each power of two, at an average of two steps per record.
/// </summary>
internal sealed class MarkCollector
{
    private const int Powers = 62;

    private readonly ArchiveMark[] _lowest = new ArchiveMark[Powers];
    private readonly ArchiveMark[] _highest = new ArchiveMark[Powers];
    private readonly SortedDictionary<Lsn, ulong> _reported = [];
    private readonly IReadOnlySet<Lsn> _also;
    private int _known;
    private ArchiveMark _last;

    /// <param name="before">The record before the first.</param>
    /// <param name="also">Additional LSNs to mark if they occur: the ends of snapshots.</param>
    public MarkCollector(ArchiveMark before, IReadOnlySet<Lsn> also)
    {
        _also = also;
        _reported[before.Lsn] = before.Digest;
        Note(before);
    }

    public void Add(Lsn lsn, ulong digest)
    {
        var mark = new ArchiveMark(lsn, digest);
        Note(mark);
        if (_also.Count > 0 && _also.Contains(lsn))
            _reported[lsn] = digest;
    }

    public List<ArchiveMark> Take()
    {
        _reported[_last.Lsn] = _last.Digest;
        for (var power = 0; power < _known; power++)
        {
            _reported[_lowest[power].Lsn] = _lowest[power].Digest;
            _reported[_highest[power].Lsn] = _highest[power].Digest;
        }

        var marks = new List<ArchiveMark>(_reported.Count);
        foreach (var (lsn, digest) in _reported)
            marks.Add(new ArchiveMark(lsn, digest));
        return marks;
    }

    private void Note(ArchiveMark mark)
    {
        _last = mark;

        // Multiples of a power are multiples of all lower ones, so the powers seen so far are 0 to _known - 1.
        var powers = Math.Min(Powers, BitOperations.TrailingZeroCount(mark.Lsn.Value) + 1);
        for (var power = 0; power < powers; power++)
            _highest[power] = mark;
        for (; _known < powers; _known++)
            _lowest[_known] = mark;
    }
}
