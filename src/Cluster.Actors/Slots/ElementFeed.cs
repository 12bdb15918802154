using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Akka.Actor;
using Cluster.Commands.Execution;
using Cluster.Shards.Batches;
using Cluster.Shards.Reads;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Sources;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage;
using Cluster.Storage.Records;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Slots;

/// <summary>Reads one shard of this node for a feed: its initial copy, or its changes (docs/design/feed.md).</summary>
internal sealed class ElementFeed(NodeContext node, ChangeFeed changes, SlotClient slots)
{
    private const int SnapshotAttemptsMax = 50;
    private static readonly TimeSpan SnapshotPause = TimeSpan.FromMilliseconds(200), Patience = TimeSpan.FromSeconds(20);

    /// <summary>A copy takes the disk space and key memory of its shard once more.</summary>
    private readonly SemaphoreSlim _copying = new(1);

    public ClusterLineage Lineage => node.Topology!.Content.Lineage;

    /// <summary>The record that created the slot in that shard. If the slot has elements, all later records have their notes.</summary>
    public async Task<(long Lsn, bool HasElements, SlotSource? Source, KeyPrefix? Prefix)> OriginAsync(
        int shard, string slot, CancellationToken cancellation)
    {
        var reply = await slots.Ask(shard, slot, SlotCommand.Origin).WaitAsync(cancellation).ConfigureAwait(false);
        bool hasElements = !SlotErrors.IsWithoutElements(reply.Error);
        if (!hasElements) reply = await slots.Ask(shard, slot, SlotCommand.Origin.ForAnyKind).WaitAsync(cancellation).ConfigureAwait(false);
        if (SlotErrors.IsSealed(reply.Error)) throw ChangeFeedException.Passed(shard);
        return reply.Error is { } error
            ? throw ChangeFeedException.Of(error)
            : (reply.Restart, hasElements, SlotSource.Parse(reply.Source), KeyPrefix.Parse(reply.Source));
    }

    /// <summary>Ends after a copy, at a seal, by cancellation or with a <see cref="ChangeFeedException"/>.</summary>
    /// <param name="log">The page log that the slot must follow, whose copy is not made here. Null if it must follow keys.</param>
    public IAsyncEnumerable<FeedPiece> ReadAsync(int shard, string slot, string? log, FeedPosition from, CancellationToken cancellation) =>
        from.Stage == FeedStage.Reading
            ? FollowAsync(shard, slot, log, from, cancellation)
            : CopyAsync(shard, slot, from, cancellation);

    private async IAsyncEnumerable<FeedPiece> FollowAsync(
        int shard, string slot, string? log, FeedPosition position, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (origin, hasElements, source, prefix) = await OriginAsync(shard, slot, cancellation).ConfigureAwait(false);
        if ((hasElements && position.Lsn < origin) || source?.Log != log) throw ChangeFeedException.CreatedLater(shard);
        var sourceReader = source is null ? null : new SourceReader(source);
        var reader = new ElementReader { TakesEdits = !hasElements };
        await foreach (var records in changes.ReadPiecesAsync(shard, slot, new Lsn(position.Lsn), cancellation).ConfigureAwait(false))
        {
            if (records.Commit.Value < position.Lsn) continue;
            if (position.Term != 0 && records.AfterTerm.Value != 0 && records.AfterTerm.Value != position.Term)
            {
                throw new ChangeFeedException(
                    $"shard {shard} has another record at LSN {position.Lsn} than the cursor: start again from a copy",
                    FeedFailure.OtherHistory);
            }

            reader.TakesEdits = reader.TakesEdits || TakesEdits(shard, slot, origin);
            var pieces = sourceReader?.Read(records, position) ?? reader.Read(records, position);
            // A slow consumer must not keep other readers from their turn at large records.
            records.Dispose();
            foreach (var piece in pieces) yield return PrefixFilter.Apply(prefix, piece);
            position = pieces[^1].Position;
            if (position.Stage != FeedStage.Reading) yield break;
        }
    }

    /// <summary>This replica publishes a slot before it serves any later record.</summary>
    private bool TakesEdits(int shard, string slot, long origin) => node.Shards?.Directory[shard].Slots.Slots
        .Any(one => one.Slot.Kind == ReplicationSlotKind.Edits && one.Slot.Name == slot && one.Slot.Created.Value == origin) == true;

    private async IAsyncEnumerable<FeedPiece> CopyAsync(
        int shard, string slot, FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var pieces = Channel.CreateBounded<FeedPiece>(1);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var copying = SendCopyAsync(shard, slot, from, pieces.Writer, end.Token);
        try
        {
            await foreach (var piece in pieces.Reader.ReadAllAsync(cancellation).ConfigureAwait(false)) yield return piece;
            await copying.ConfigureAwait(false);
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
            await copying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SendCopyAsync(int shard, string slot, FeedPosition from, ChannelWriter<FeedPiece> to, CancellationToken cancellation)
    {
        bool hasTurn = false, isRepeated = from.Stage == FeedStage.Copying;
        try
        {
            await _copying.WaitAsync(cancellation).ConfigureAwait(false);
            hasTurn = true;
            var (origin, _, source, prefix) = await OriginAsync(shard, slot, cancellation).ConfigureAwait(false);
            if (source is not null) throw ChangeFeedException.CreatedLater(shard);
            var place = await changes.PlaceOf(shard, slot, cancellation).ConfigureAwait(false) ?? throw ChangeFeedException.Passed(shard);
            var least = Lsn.Max(new Lsn(Math.Max(from.Lsn, origin)), place);
            for (int attempt = 1; !await TrySendCopyAsync(shard, least, isRepeated, Send, cancellation).ConfigureAwait(false); attempt++)
            {
                if (attempt == SnapshotAttemptsMax)
                    throw new ChangeFeedException($"this node has no current replica of shard {shard} to copy", FeedFailure.Unavailable);
                await Task.Delay(SnapshotPause, node.Time, cancellation).ConfigureAwait(false);
            }

            // The thread is the copy's own.
            void Send(FeedPiece piece) => to.WriteAsync(PrefixFilter.Apply(prefix, piece), cancellation).AsTask().GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is StorageException or IOException or UnauthorizedAccessException or CommandLimitException
            or InvalidDataException or OutOfMemoryException or TimeoutException)
        {
            throw new ChangeFeedException($"this node cannot copy shard {shard}: {e.Message}", FeedFailure.Unavailable);
        }
        finally
        {
            if (hasTurn) _copying.Release();
            to.Complete();
        }
    }

    private async Task<bool> TrySendCopyAsync(
        int shard, Lsn least, bool isRepeated, Action<FeedPiece> send, CancellationToken cancellation)
    {
        if (node.ShardActor(shard) is not { } actor) return false;
        var request = new BeginCopy();
        actor.Tell(request, ActorRefs.NoSender);
        await ((Task)request.Task).WaitAsync(Patience, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        request.Answer(null);
        using var copy = await request.Task.ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return copy is not null && await Task.Factory.StartNew(
            TrySend, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);

        bool TrySend()
        {
            if (!copy!.TryReach(least)) return false;
            copy.Send(slots.Map[shard].Keys, slots.Databases, isRepeated, send, cancellation);
            return true;
        }
    }
}
