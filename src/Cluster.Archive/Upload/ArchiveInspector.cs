using System.Collections.Concurrent;

namespace Cluster.Archive.Upload;

/// <summary>
/// Inspects the archive: finds where a new leader should resume, and periodically checks that archived records still exist. Readers of the
/// archive can detect a loss through the leases. If the leases are lost along with the newest objects, only the shard's replication slot
/// and its leader's upload history reveal it.
/// </summary>
/// <param name="keeper">Tracks the tails that this process uploaded.</param>
/// <param name="gate">Guards the state of the shards that this node leads.</param>
/// <param name="generation">The archive's.</param>
internal sealed class ArchiveInspector(SideReader sides, TailKeeper keeper, Lock gate, long generation)
{
    /// <summary>A live archive merges objects during a listing, so an apparent loss is confirmed with this many listings.</summary>
    private const int ListingsMax = 3;

    private readonly ConcurrentQueue<ArchiveLoss> _losses = new();

    /// <summary>Returns the losses found since the last call.</summary>
    public List<ArchiveLoss> TakeLosses()
    {
        var losses = new List<ArchiveLoss>();
        while (_losses.TryDequeue(out var loss))
            losses.Add(loss);
        return losses;
    }

    /// <summary>Reads the tails of all nodes, once for several shards.</summary>
    public async Task<List<ArchiveObject>> TailsAsync(CancellationToken cancellation)
    {
        var names = await sides.ListAsync("tails/", cancellation).ConfigureAwait(false);
        return await sides.ReadAsync(names.Where(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side), names,
            cancellation).ConfigureAwait(false);
    }

    /// <summary>Finds where to resume archiving a shard that this node has just started to lead.</summary>
    /// <param name="tails">From a fresh listing.</param>
    /// <param name="head">The last record that this process archived earlier, or None.</param>
    public async Task BeginAsync(ArchivingShard led, IReadOnlyList<ArchiveObject> tails, Func<Lsn> head, CancellationToken cancellation)
    {
        var source = led.Source;
        var found = await FindAsync(source, tails, Lsn.Max(head(), source.ArchivedOnce), cancellation).ConfigureAwait(false);
        if (HasLeft(led, found.Furthest, found.FurthestTerm) is not { } hasLeft)
            return;
        led.Problem = null;
        source.Branch = found.Branch + (hasLeft ? 1 : 0);
        if (hasLeft)
        {
            _losses.Enqueue(new ArchiveLoss(source.Shard, Lsn.First, found.Furthest.Lsn, IsRepaired: false) { IsAbandoned = true });
            found = Takeover.Judge(source, [], []);
        }

        // Until a new branch or generation has a chain, the slot speaks of the one before.
        var once = Lsn.Max(head(), (source.Branch > 0 || generation > 0) && found.Known.Lsn.IsNone ? Lsn.None : source.ArchivedOnce);
        if (found.Known.Lsn < once)
            Note(led, found.Known.Lsn, once, isRepaired: found.Head is not null);
        lock (gate)
        {
            led.NewestSnapshot = found.NewestSnapshot;
            led.Recipients = found.Recipients;
            led.Found = found;
            if (found.Head is { } start)
                led.Progress = new ShardProgress(led.Source, start, found.Segments, found.Snapshots);
        }
    }

    /// <summary>
    /// Checks that the archive still reaches its known head. Lost tails are uploaded again from the log. A lost segment ends the chain,
    /// because a name is never written twice; a snapshot then starts a new chain.
    /// </summary>
    public async Task CheckAsync(ArchivingShard led, IReadOnlyList<ArchiveObject> tails, Lsn head, CancellationToken cancellation)
    {
        if (led.Progress is not { } progress || head.IsNone)
            return;
        var found = await FindAsync(led.Source, tails, head, cancellation).ConfigureAwait(false);
        var known = found.Known;
        if (known.Lsn >= head)
            return;
        var again = led.Source.PointAt(known.Lsn) is { } point && point.Digest == known.Digest && point.Lsn >= progress.Segments
            ? point
            : (LogPoint?)null;
        lock (gate)
        {
            if (led.Progress != progress)
                return;
            if (again is { } start)
            {
                led.Progress = new ShardProgress(led.Source, start, progress.Segments, found.Snapshots);
            }
            else
            {
                led.Found = found with { Head = null };
                led.Progress = null;
            }
        }

        keeper.Forget(progress);
        Note(led, known.Lsn, head, isRepaired: again is not null);
    }

    /// <summary>Passes a segment that cannot be uploaded, once tails have its records. Those tails then stay until retention.</summary>
    public void SkipLostSegment(ArchivingShard led)
    {
        lock (gate)
        {
            if (led.Progress is not { NeedsSnapshotLink: false } progress
                || led.Source.LostThrough(progress.Segments) is not { } last || last > progress.Head.Lsn)
                return;
            led.Progress = new ShardProgress(led.Source, progress.Head, last, progress.SnapshotEnds);
            keeper.Forget(progress);
        }
    }

    /// <summary>
    /// Whether the shard has lost archived records; null while that is open. An archive that is ahead may also be the work of a newer
    /// leader. But then no record that this leader appends after seeing it can commit.
    /// </summary>
    private static bool? HasLeft(ArchivingShard led, ArchiveMark furthest, Term term)
    {
        var source = led.Source;
        if (furthest.Lsn <= source.Committed)
            return source.PointAt(furthest.Lsn) is { } own ? own.Digest != furthest.Digest : source.HadOtherTerm(furthest.Lsn, term);
        var (archived, last) = led.Overtaken is { } seen && seen.Archived > source.Committed ? seen : (furthest.Lsn, source.Last);
        led.Overtaken = (archived, last);
        return source.PointAt(last.Next)?.Term == source.Term && archived > source.Committed ? true : null;
    }

    private async Task<TakeoverResult> FindAsync(ArchiveSource source, IReadOnlyList<ArchiveObject> tails, Lsn once,
        CancellationToken cancellation)
    {
        for (var listing = 1; ; listing++)
        {
            var found = await Takeover.FindAsync(source, sides, tails, cancellation).ConfigureAwait(false);
            if (found.Known.Lsn >= once || listing == ListingsMax)
                return found;
            tails = await TailsAsync(cancellation).ConfigureAwait(false);
        }
    }

    private void Note(ArchivingShard led, Lsn known, Lsn once, bool isRepaired)
    {
        var loss = new ArchiveLoss(led.Source.Shard, known.Next, once, isRepaired);
        if (!isRepaired)
            led.Problem = $"records {loss.First} to {loss.Last} were archived but have disappeared from the archive";
        _losses.Enqueue(loss);
    }
}
