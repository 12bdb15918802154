using System.Collections.Immutable;
using Cluster.Archive.Chain;

namespace Cluster.Archive.Upload;

/// <summary>
/// The archiving progress of a shard during one leadership of this node. Any thread.
/// Invariants:
/// U1 Everything up to <see cref="Head"/> is archived and connects to the earlier archive. The head advances only after an object and its
///   side object are stored.
/// U2 Everything up to <see cref="Segments"/> is archived in whole segments that were read back, so the log may release it.
///   Tails stand in for a segment that is damaged beyond repair.
/// U3 The next tail starts after <see cref="Next"/>. That is the head, or an earlier snapshot end whose digest no stored object lists yet.
///   This includes a snapshot begun while an upload that covers its end was in flight.
/// U4 A tail is deleted only when read-back objects lead at least to its end from every start: from the start of this leadership and from
///   the end of each later snapshot.
/// </summary>
internal sealed class ShardProgress
{
    private readonly Lock _lock = new();
    private readonly List<ArchiveObject> _confirmed = [];
    private readonly List<LogPoint> _owed = [];
    private ImmutableSortedSet<Lsn> _snapshotEnds;

    /// <param name="start">The end of the existing archive, or the start of a new chain.</param>
    /// <param name="segments">The last LSN archived in whole segments.</param>
    /// <param name="snapshots">The end LSNs of all archived snapshots.</param>
    public ShardProgress(ArchiveSource source, LogPoint start, Lsn segments, IEnumerable<Lsn> snapshots)
    {
        Source = source;
        Head = Next = start;
        Segments = segments;
        _snapshotEnds = [.. snapshots, start.Lsn];
        _confirmed.Add(Start(start));
    }

    public ArchiveSource Source { get; }

    public LogPoint Head { get; private set; }

    /// <summary>The head record's timestamp or the end of a stored rest, in µs since 1970; 0 if unknown.</summary>
    public long HeadTime { get; private set; }

    public LogPoint Next { get; private set; }

    public Lsn Segments { get; private set; }

    /// <summary>A snapshot's end is not yet linked to the archived log, so the next tail is due immediately.</summary>
    public bool NeedsSnapshotLink
    {
        get
        {
            lock (_lock)
                return _owed.Count > 0 || Next != Head;
        }
    }

    /// <summary>LSNs at which chains start. Later objects list their digests in addition to the regular marks.</summary>
    public IReadOnlySet<Lsn> SnapshotEnds => _snapshotEnds;

    /// <summary>This shard's last segment upload error. Cleared by a success.</summary>
    public string? Problem { get; set; }

    /// <summary>This shard's last tail upload error.</summary>
    public string? TailProblem { get; set; }

    /// <summary>The rest that follows the head, if this leader has proven one.</summary>
    public ArchiveRest? Rest =>
        Source.Rest() is { } rest && rest.Term == Source.Term && rest.Last == Head.Lsn ? rest with { Branch = Source.Branch } : null;

    public ArchivedTime Time
    {
        get
        {
            lock (_lock)
                return new(Source.Shard, Head.Lsn, HeadTime, Math.Max(HeadTime, Rest?.Through ?? 0));
        }
    }

    public void RestStored(ArchiveRest rest)
    {
        lock (_lock)
            HeadTime = rest.Last == Head.Lsn ? Math.Max(HeadTime, rest.Through) : HeadTime;
    }

    /// <summary>Records that a tail starting after <paramref name="from"/> has been stored.</summary>
    public void TailStored(LogPoint from, LogPoint end, ArchiveRange range)
    {
        lock (_lock)
        {
            // If a snapshot began meanwhile, the link from its end has yet to be uploaded.
            if (Next == from)
                Next = end;
            Raise(end, range.LastTime);
            Join(range);
        }
    }

    /// <summary>Records that a segment or merged tail has been stored and read back.</summary>
    public void Confirmed(ArchiveObject value, LogPoint end, ArchiveRange range)
    {
        lock (_lock)
        {
            _confirmed.Add(value);
            if (value.Kind == ArchiveObjectKind.Segment)
                Segments = Lsn.Max(Segments, end.Lsn);
            if (Next == Head && end.Lsn > Head.Lsn)
                Next = end;
            Raise(end, range.LastTime);
            Join(range);
        }
    }

    /// <summary>Registers the end of a snapshot being uploaded, so that later objects link to it.</summary>
    public void SnapshotBegun(LogPoint end)
    {
        lock (_lock)
        {
            _snapshotEnds = _snapshotEnds.Add(end.Lsn);
            _confirmed.Add(Start(end));

            // The digest of the head is already listed.
            if (end.Lsn == Head.Lsn)
                return;
            _owed.Add(end);
            if (end.Lsn < Next.Lsn)
                Next = end;
        }
    }

    /// <summary>U4: tails that end at or before the result may be deleted. Merged tails cannot justify deleting a merged tail.</summary>
    public Lsn SupersededThrough(bool merged)
    {
        lock (_lock)
        {
            var through = new Lsn(long.MaxValue);
            foreach (var chain in ChainBuilder.Build(Source.Shard,
                _confirmed.Where(value => !merged || value.Kind != ArchiveObjectKind.Tail)).Chains)
                through = Lsn.Min(through, chain.End);
            return through;
        }
    }

    /// <summary>Forgets a deleted object.</summary>
    public void Gone(ArchiveObject value)
    {
        lock (_lock)
            _confirmed.Remove(value);
    }

    /// <summary>
    /// Forgets objects that end before <paramref name="oldest"/>, where the remaining tails start. Keeps the last segment, which the next
    /// one continues.
    /// </summary>
    public void Trim(Lsn oldest)
    {
        lock (_lock)
        {
            var last = _confirmed.FindLast(value => value.Kind == ArchiveObjectKind.Segment && EndOf(value).Lsn < oldest);
            if (last is null)
                return;
            var end = EndOf(last);
            _confirmed.RemoveAll(value => EndOf(value).Lsn <= end.Lsn);
            _confirmed.Insert(0, Start(new LogPoint(end.Lsn, end.Digest, default)));
        }
    }

    private void Join(ArchiveRange range)
    {
        _owed.RemoveAll(end => range.Marks.Contains(new ArchiveMark(end.Lsn, end.Digest)));
        foreach (var end in _owed)
        {
            if (end.Lsn < Next.Lsn)
                Next = end;
        }
    }

    private void Raise(LogPoint end, long time)
    {
        if (end.Lsn > Head.Lsn)
            (Head, HeadTime) = (end, time);
    }

    private ArchiveMark EndOf(ArchiveObject value)
    {
        foreach (var range in value.Ranges)
        {
            if (range.Shard == Source.Shard)
                return range.Marks[^1];
        }

        return default;
    }

    private ArchiveObject Start(LogPoint at) => new()
    {
        Kind = ArchiveObjectKind.Snapshot,
        Name = FormattableString.Invariant($"start-{at.Lsn.Value}"),
        ClusterId = default,
        Generation = 0,
        Node = default,
        CreatedAt = 0,
        Ranges =
        [
            new ArchiveRange
            {
                Shard = Source.Shard,
                Branch = Source.Branch,
                First = at.Lsn,
                Last = at.Lsn,
                Marks = [new ArchiveMark(at.Lsn, at.Digest)],
                Terms = []
            }
        ],
    };
}
