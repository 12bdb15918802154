using System.Diagnostics;
using Cluster.Buckets;
using Cluster.Buckets.Writes;
using Cluster.Platform;
using Cluster.Platform.Memory;
using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Cluster.Storage;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>
/// This node's file of a bucket. It has only transactions that the page log has committed, so it can be discarded at any time.
/// The methods block and take one caller at a time. <see cref="At"/> is thread-safe.
/// </summary>
internal sealed class BucketCopy(BucketContext context, Action<IEnumerable<ReplicationBatch>, IReadOnlyList<byte[]>> commit) : IDisposable
{
    private const int AttemptsMax = 3;

    private volatile Opened? _opened;
    private volatile string? _loss;

    /// <summary>Why the log cannot be read, until the copy has caught up or is discarded.</summary>
    public string? Loss => _loss;

    /// <summary>Has the changes of the transaction that is being committed.</summary>
    public DocumentCapture Changes { get; } = new(context.Demand);

    public bool IsOpen => _opened is not null;

    public long Sequence => _opened?.Bucket.Sequence ?? 0;

    /// <summary>Whether the folder holds only what is left of a deleted bucket.</summary>
    public static bool IsObsolete(string folder, PageLogHead head) =>
        Directory.Exists(folder) && !(BucketLog.Exists(head) && File.Exists(PathOf(folder, head.ClearedIn)));

    /// <summary>The bucket, if it has everything up to that head.</summary>
    public Bucket? At(PageLogHead head, bool local) =>
        _opened is { } open && (local || open.IsChecked)
        && (open.ClearedIn, open.Bucket.Sequence).CompareTo((head.ClearedIn, head.Position)) >= 0
            ? open.Bucket
            : null;

    /// <summary>Catches up to a head, from this node's replica if that has it, which saves the round trips to the leader.</summary>
    public Bucket Reach(PageLogHead head, bool local)
    {
        if (local || _opened is not { IsChecked: true } open || open.ClearedIn != head.ClearedIn) return CatchUp(local);
        try
        {
            CatchUp(local: true);
        }
        catch (PageLogException e)
        {
            context.Logger.LogDebug("The local replica cannot be read: {Problem}", e.Message);
        }

        return At(head, local: false) ?? CatchUp(local: false);
    }

    /// <param name="local">Read this node's replica of the shard, which may be behind the copy.</param>
    public Bucket CatchUp(bool local)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                var bucket = Follow(local ? context.Log.Local : context.Log, local);
                _loss = null;
                return bucket;
            }
            catch (PageLogException e) when (e.Problem == PageLogProblem.Unreadable)
            {
                if (Interlocked.Exchange(ref _loss, e.Message) is null) context.Logger.LogError("Cannot catch up: {Problem}", e.Message);
                throw new PageLogException(e.Problem, $"{context.Log.Name}: {e.Message}");
            }
            catch (PageLogException e) when (e.Problem == PageLogProblem.NotFound && attempt < AttemptsMax)
            {
                context.Logger.LogDebug("The log was trimmed during the read: {Problem}", e.Message);
            }
            catch (Exception e)
                when ((e is BucketException { Error: not BucketError.Busy } || WriteGroup.IsDamage(e)) && attempt < AttemptsMax)
            {
                Rebuild(e);
            }
        }
    }

    public void Rebuild(Exception cause)
    {
        context.Logger.LogWarning("Rebuilding the copy from the shard: {Problem}", cause.Message);
        Discard();
    }

    public void Discard()
    {
        Dispose();
        _loss = null;
        if (Directory.Exists(context.Folder)) Directory.Delete(context.Folder, recursive: true);
    }

    public void Dispose()
    {
        try
        {
            Interlocked.Exchange(ref _opened, null)?.Bucket.Dispose();
        }
        catch (Exception e) when (e is StorageException or BucketException)
        {
            context.Logger.LogWarning("The copy was closed without a checkpoint: {Problem}", e.Message);
        }
    }

    private Bucket Follow(PageLog log, bool local)
    {
        var head = log.ReadHeadAsync(context.Stop).Await();
        if (local && _opened is { } newer && newer.ClearedIn > head.ClearedIn) return newer.Bucket;
        var open = _opened?.ClearedIn == head.ClearedIn ? _opened : Open(head.ClearedIn);
        var bucket = open.Bucket;
        if (!local && bucket.Sequence > head.Position) throw new BucketException(BucketError.Corrupt, "it is ahead of the log");
        // After an unsafe recovery the file may be from another history. Applying the last transaction again detects that.
        long after = local || open.IsChecked ? bucket.Sequence : Math.Min(bucket.Sequence, Math.Max(0, head.Position - 1));
        if (after < head.Position)
        {
            long start = Stopwatch.GetTimestamp();
            foreach (byte[] batch in BucketLog.Read(log, EntriesAfter(log, after), context.Stop)) bucket.ApplyReplicationBatch(batch);
            if (Stopwatch.GetElapsedTime(start) is var time && time > context.Timeout)
                context.Logger.LogInformation("The copy took {Seconds:F1} s to catch up from commit {After}", time.TotalSeconds, after);
        }

        if (bucket.Sequence < head.Position) throw Trimmed();
        if (!local) _opened = open with { IsChecked = true };
        return bucket;
    }

    private IReadOnlyList<PageLogEntry> EntriesAfter(PageLog log, long after)
    {
        var entries = log.ListAsync(BucketLog.TransactionLevel, after, context.Stop).Await();
        if (entries is [var first, ..] && first.First == after + 1) return entries;
        if (log.ListAsync(BucketLog.SnapshotLevel, after, context.Stop).Await() is not [.., var snapshot]) throw Trimmed();
        return [snapshot, .. entries.Where(entry => entry.Last > snapshot.Last)];
    }

    private PageLogException Trimmed() => new(PageLogProblem.NotFound, $"{context.Log.Name} was trimmed or deleted during the read");

    /// <summary>The file's name distinguishes a bucket from a deleted one of the same name.</summary>
    private static string PathOf(string folder, long clearedIn) => Path.Combine(folder, $"{clearedIn}.bucket");

    private Opened Open(long clearedIn)
    {
        string path = PathOf(context.Folder, clearedIn);
        if (IsOpen || !File.Exists(path)) Discard();
        CurrentPlatform.Files.CreateFolder(context.Folder);
        var options = new BucketOptions
        {
            Durability = Durability.Manual, DeltaBatches = true, CompressBatches = true, CommitLog = commit,
            DeltaCopies = true, ChangeBytes = context.ChangeBytes, Time = context.Time,
            ChangeDocumentBytes = context.ChangeDocumentBytes,
            ExpiryClock = context.ExpiryClock,
            SharedCache = context.Cache,
            MarksRewrites = context.MarksRewrites,
            Listener = Changes,
            StepLimits = () => context.KeepsSteps() ? new(EntrySteps.CountMax, EntrySteps.BytesMax) : null,
            InheritedLastId = clearedIn == 0 ? null : collection => context.ReadLegacyAsync().Await().LastIdOf(collection),
            // A transaction holds half of this before it moves pages to the WAL.
            CacheBytes = Math.Clamp(MemoryBudget.OfProcess.Plan.Bytes / 64, 1 << 20, 64 << 20),
        };
        return _opened = new Opened(Bucket.Open(path, options), clearedIn, IsChecked: false);
    }

    private sealed record Opened(Bucket Bucket, long ClearedIn, bool IsChecked);
}
