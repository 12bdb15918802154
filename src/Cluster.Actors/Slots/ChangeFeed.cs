using System.Globalization;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Cluster.Commands.Placement;
using Cluster.Shards.Batches;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Status;
using Cluster.Storage.Records;

namespace Cluster.Actors.Slots;

/// <summary>
/// Streams a shard's committed records for a replication slot, in LSN order. A consumer can resume at its position on any
/// node with a replica. Only one chunk is read ahead, so a slow consumer costs that chunk and the log its slot retains. Only a few
/// consumers may hold a large chunk at a time.
/// </summary>
internal sealed class ChangeFeed(NodeContext node, SlotClient slots)
{
    /// <summary>The chunk size. A larger record is returned whole.</summary>
    private const int PieceBytes = 256 << 10;

    private const int SmallPieceBytesMax = 512 << 10;
    private const int LargePiecesMax = 3;

    /// <summary>After this long without a change, the consumer gets an empty chunk.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(5);

    /// <summary>A connected consumer keeps its slot active at least this often, even if it acknowledges nothing.</summary>
    private static readonly TimeSpan SignOfLifeMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly SemaphoreSlim _largeTurns = new(LargePiecesMax);

    internal ElementFeed Elements => field ?? LazyInitializer.EnsureInitialized(ref field, () => new(node, this, slots));

    /// <summary>
    /// Streams chunks, each valid until the next is read. An empty chunk means that everything through its Last was delivered. It ends by
    /// cancellation or with a <see cref="ChangeFeedException"/>. The reader stops at a seal, so reading past one is a gap.
    /// Invariant: the chunks follow each other without a gap, from the position on.
    /// </summary>
    public async IAsyncEnumerable<CommittedRecords> ReadPiecesAsync(
        int shard, string slot, Lsn after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var requested = after;
        long seenAt = node.Time.GetTimestamp();
        // The first read does not wait, so the consumer of an idle shard gets an immediate response.
        for (var wait = TimeSpan.Zero; ;)
        {
            using var records = await ReadPieceAsync(shard, new ReadRecords(after, PieceBytes, wait), cancellation).ConfigureAwait(false);
            if (records.Verdict != ReadVerdict.Done) throw FailureOf(records);
            (after, records.Keys, records.Databases) = (records.Last, slots.Map[shard].Keys, slots.Databases);
            if (after >= records.End && records.Length == 0) throw ChangeFeedException.Passed(shard);
            if (records.Length == 0 && wait > TimeSpan.Zero) await CheckCurrentAsync(shard, slot, cancellation).ConfigureAwait(false);
            if (records.Commit < requested && wait > TimeSpan.Zero) throw AheadOfLog(records);
            if (records.Length > SmallPieceBytesMax) records.Turn = _largeTurns;
            yield return records;
            records.Dispose();

            var interval = SignOfLife(shard, slot);
            wait = interval < Quiet ? interval : Quiet;
            if (node.Time.GetElapsedTime(seenAt) < interval) continue;
            seenAt = node.Time.GetTimestamp();
            if (await ConfirmAsync(shard, slot, Lsn.None).WaitAsync(cancellation).ConfigureAwait(false) is not null)
                await CheckCurrentAsync(shard, slot, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Acknowledges all changes through the LSN and releases their log. Returns an error or null. Idempotent.</summary>
    public async Task<string?> ConfirmAsync(int shard, string slot, Lsn through) =>
        (await slots.Ask(shard, slot, SlotCommand.Advance(through.Value, now: false)).ConfigureAwait(false)).Error;

    private ChangeFeedException FailureOf(CommittedRecords records) =>
        records.Verdict switch
        {
            ReadVerdict.Damaged => new(string.Create(CultureInfo.InvariantCulture,
                $"the log of shard {records.Shard} is damaged after LSN {records.After.Value} on this node, and no replica has supplied "
                + $"an intact copy: see this node's log, and continue on another node"), FeedFailure.Unavailable),
            ReadVerdict.Released => new(string.Create(CultureInfo.InvariantCulture,
                $"the log of shard {records.Shard} begins with LSN {records.First.Value}, after the requested position: "
                + $"see `cluster slot list`, and start again from a snapshot"), FeedFailure.Gap),
            _ => Unavailable(records.Shard),
        };

    /// <summary>Waiting on would skip every change up to that position. A follower cannot tell this from its own lag.</summary>
    private ChangeFeedException AheadOfLog(CommittedRecords records)
    {
        bool leads = node.Shards?.Directory[records.Shard].State == ShardState.Leading;
        string advice = leads
            ? "it belongs to another shard, or to the time before a restore or a recovery. Start again from a full copy"
            : "this replica is behind, or the position belongs to another history. Continue on another node";
        return new(string.Create(CultureInfo.InvariantCulture,
            $"the position {records.After.Value} is after the last record of shard {records.Shard}, {records.Commit.Value}: {advice}"),
            leads ? FeedFailure.Gap : FeedFailure.Unavailable);
    }

    /// <summary>Throws if this replica gets no new records. A sign of life waits for a leader, so an election ends no feed.</summary>
    private async Task CheckCurrentAsync(int shard, string slot, CancellationToken cancellation)
    {
        if (node.Shards?.Directory[shard] is not { } cell || slots.Map.Is(shard, ShardLife.Gone)) return;
        if (cell.Resync is not null) throw Unavailable(shard);
        if (cell.Leadership.Leader is not null) return;
        string? error = await ConfirmAsync(shard, slot, Lsn.None).WaitAsync(cancellation).ConfigureAwait(false);
        if (error is null || SlotErrors.IsSealed(error) || cell.Leadership.Leader is not null) return;
        throw new ChangeFeedException(
            $"this node reaches no leader of shard {shard}, so it may lack changes: continue on another node ({error})",
            FeedFailure.Unavailable);
    }

    /// <summary>A quarter of the idle limit, because a sign that is due may wait as long again for the end of a read.</summary>
    private TimeSpan SignOfLife(int shard, string name)
    {
        if (node.Shards is not { } shards) return SignOfLifeMax;
        var policy = shards.SlotPolicies.Current;
        var own = shards.Directory[shard].Slots.Slots.FirstOrDefault(status => status.Slot.Name == name);
        long limit = (own is null ? policy.Others : policy.LimitsOf(own.Slot)).IdleMicros;
        return limit > 0 && limit / 4 < SignOfLifeMax.TotalMicroseconds ? TimeSpan.FromMicroseconds(limit / 4) : SignOfLifeMax;
    }

    /// <summary>A large chunk holds a semaphore permit, which the caller releases.</summary>
    private async Task<CommittedRecords> ReadPieceAsync(int shard, ReadRecords request, CancellationToken cancellation)
    {
        var records = await Ask<CommittedRecords>(shard, request, cancellation).ConfigureAwait(false);
        if (records.Length <= SmallPieceBytesMax || await _largeTurns.WaitAsync(0, cancellation).ConfigureAwait(false)) return records;
        records.Dispose();
        await _largeTurns.WaitAsync(cancellation).ConfigureAwait(false);
        CommittedRecords? again = null;
        try
        {
            return again = await Ask<CommittedRecords>(shard, request, cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (again is not { Length: > SmallPieceBytesMax }) _largeTurns.Release();
        }
    }

    /// <summary>The last record that the slot does not need, as its leader knows it. Null if a sealed shard lacks the slot.</summary>
    internal async Task<Lsn?> PlaceOf(int shard, string name, CancellationToken cancellation)
    {
        var reply = await slots.Ask(shard, name, SlotCommand.Advance(0, now: false)).WaitAsync(cancellation).ConfigureAwait(false);
        if (SlotErrors.IsSealed(reply.Error)) return null;
        if (reply.Error is { } error) throw ChangeFeedException.Of(error);
        return new Lsn(reply.Restart - 1);
    }

    /// <summary>Waits until the topology has the end of a sealed shard's move. Its children are open then.</summary>
    internal async Task AwaitChildrenAsync(int shard, CancellationToken cancellation)
    {
        try
        {
            while (node.Topology is { } topology && topology.Content.Map.Is(shard, ShardLife.Serving))
                await node.TopologyNewerThanAsync(topology.Epoch).WaitAsync(Patience, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new ChangeFeedException(
                $"shard {shard} is sealed, and this node has not seen its move finish: retry shortly", FeedFailure.Unavailable);
        }
    }

    private async Task<T> Ask<T>(int shard, object request, CancellationToken cancellation)
    {
        if (node.ShardActor(shard, out var ended) is not { } actor) throw Unavailable(shard);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, ended);
        try
        {
            return await actor.Ask<T>(request, Patience, either.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AskTimeoutException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            throw Unavailable(shard);
        }
    }

    /// <summary>A retired shard is dropped once its slots have passed its end, also while somebody reads it.</summary>
    private ChangeFeedException Unavailable(int shard) =>
        slots.Map.Is(shard, ShardLife.Gone)
            ? ChangeFeedException.Passed(shard)
            : new(string.Create(CultureInfo.InvariantCulture,
                $"this node has no running replica of shard {shard}: continue on another node, or retry shortly"), FeedFailure.Unavailable);
}
