using System.Collections.Concurrent;
using Cluster.Storage.Archive.Layout;

namespace Cluster.Storage.Archive.Upload;

/// <summary>
/// Looks into the archive: for a new leader where to go on, and again and again whether what was archived is still there. The leases tell the same to whoever has nothing but the archive; if they are lost
/// together with the newest objects, only the shard itself knows that there was more: by its replication slot, and its leader by what it has uploaded.
/// </summary>
/// <param name="sides">Of the archive.</param>
/// <param name="keeper">Has the tails of this process.</param>
/// <param name="gate">Guards the state of led shards.</param>
internal sealed class ArchiveLook(SideReader sides, TailKeeper keeper, Lock gate)
{
    /// <summary>An archive that is in use merges its objects while it is listed: what seems to be lost is looked for so often.</summary>
    private const int ListingsMax = 3;

    private readonly ConcurrentQueue<ArchiveLoss> _losses = new();

    /// <summary>Those that were found since the last call.</summary>
    public List<ArchiveLoss> TakeLosses()
    {
        var losses = new List<ArchiveLoss>();
        while (_losses.TryDequeue(out var loss))
            losses.Add(loss);
        return losses;
    }

    /// <summary>Of all nodes, to be read once for several shards.</summary>
    public async Task<List<ArchiveObject>> TailsAsync(CancellationToken cancellation)
    {
        var names = await sides.ListAsync("tails/", cancellation).ConfigureAwait(false);
        return await sides.ReadAsync(names.Where(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side), names, cancellation).ConfigureAwait(false);
    }

    /// <summary>Where to go on with a shard that is newly led here.</summary>
    /// <param name="led">Not archived yet.</param>
    /// <param name="tails">As they were just listed.</param>
    /// <param name="head">Up to where this process has archived it before; none if it has not.</param>
    /// <param name="cancellation">Of reading.</param>
    public async Task BeginAsync(LedShard led, IReadOnlyList<ArchiveObject> tails, Lsn head, CancellationToken cancellation)
    {
        var once = Lsn.Max(head, led.Source.ArchivedOnce);
        var found = await FindAsync(led.Source, tails, once, cancellation).ConfigureAwait(false);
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
    /// Whether the archive still leads to where it did. If not, what the log still has is uploaded again, as far as only tails are lost; lost segments are the end of a chain: a snapshot begins the next, for a
    /// name is never written twice.
    /// </summary>
    public async Task CheckAsync(LedShard led, IReadOnlyList<ArchiveObject> tails, Lsn head, CancellationToken cancellation)
    {
        if (led.Progress is not { } progress || head.IsNone)
            return;
        var found = await FindAsync(led.Source, tails, head, cancellation).ConfigureAwait(false);
        var known = found.Known;
        if (known.Lsn >= head)
            return;
        var again = led.Source.PointAt(known.Lsn) is { } point && point.Digest == known.Digest && point.Lsn >= progress.Segments ? point : (LogPoint?)null;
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

    private async Task<TakeoverResult> FindAsync(ArchiveSource source, IReadOnlyList<ArchiveObject> tails, Lsn once, CancellationToken cancellation)
    {
        for (var listing = 1; ; listing++)
        {
            var found = await Takeover.FindAsync(source, sides, tails, cancellation).ConfigureAwait(false);
            if (found.Known.Lsn >= once || listing == ListingsMax)
                return found;
            tails = await TailsAsync(cancellation).ConfigureAwait(false);
        }
    }

    private void Note(LedShard led, Lsn known, Lsn once, bool isRepaired)
    {
        var loss = new ArchiveLoss(led.Source.Shard, known.Next, once, isRepaired);
        if (!isRepaired)
            led.Problem = $"records {loss.First} to {loss.Last} were archived and are not in the archive any more";
        _losses.Enqueue(loss);
    }
}
