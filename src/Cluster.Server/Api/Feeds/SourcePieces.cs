using System.Runtime.CompilerServices;
using Cluster.Commands.Protocol;
using Cluster.Platform;
using Cluster.Platform.Threading;
using Cluster.Server.PageLogs;
using Cluster.Shards.Batches;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Sources;
using Cluster.Shards.Wire;
using Cluster.Sqlite.Stores;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// Reads a slot that follows a database or bucket. Its changes come from the shard, and its copy from this node's file.
/// Invariant: a copy ends at a record after all its entries that change the slot's tables, and before any later one.
/// A copy goes to a scratch file first, so a slow consumer holds no snapshot. A crash leaves nothing.
/// </summary>
internal sealed class SourcePieces(FeedSources sources, ShardPieces changes, SlotClient slots, string slot, SlotSource source)
{
    private const int AttemptsMax = 5;

    /// <summary>By default a node refuses writes at half of this.</summary>
    private const long DiskReserveBytes = 256 << 20;

    public IAsyncEnumerable<FeedPiece> ReadAsync(int shard, FeedPosition from, CancellationToken cancellation) =>
        from.Stage == FeedStage.Reading ? changes.ReadAsync(shard, from, cancellation) : CopyAsync(shard, from, cancellation);

    /// <summary>Where a feed without a copy begins.</summary>
    public async Task<FeedPosition> NowAsync(int shard, CancellationToken cancellation)
    {
        await sources.StartListingAsync(slot, source, cancellation).ConfigureAwait(false);
        long now = await MarkAsync(shard, cancellation).ConfigureAwait(false);

        // The lists announce only the tables that no feed can have and that appear later. Opening a state refuses the others.
        if (source.IsSqlite) await sources.ReadAsync(source, static _ => Task.FromResult(true), cancellation).ConfigureAwait(false);
        return new(FeedStage.Reading, now);
    }

    private static Copy Write(ISourceState? state, FlushCause cause, long lsn, CancellationToken cancellation)
    {
        var spool = new Spool(state?.Folder, cancellation);
        List<int> lengths = [];
        try
        {
            var writer = new CopyWriter(cause, Store);
            state?.WriteTo(writer);
            return new(spool, lengths, new(new(FeedStage.Reading, lsn), writer.Rest.Span.ToArray()));
        }
        catch
        {
            spool.Dispose();
            throw;
        }

        void Store(ByteBuffer piece)
        {
            cancellation.ThrowIfCancellationRequested();
            if (CurrentPlatform.Files.FreeBytes(state!.Folder) < DiskReserveBytes)
                throw new IOException($"a copy would leave less than {DiskReserveBytes >> 20} MiB free in {state.Folder}");
            spool.Write(piece.Span);
            lengths.Add(piece.Length);
        }
    }

    private async IAsyncEnumerable<FeedPiece> CopyAsync(
        int shard, FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var cause = (FlushCause)from.Term;
        Copy? copy = null;
        for (int attempt = 0; copy is null; attempt++)
        {
            if (attempt == AttemptsMax)
                throw new ChangeFeedException($"{source} has changed too much during each attempt to copy it", FeedFailure.Unavailable);
            copy = await TryCopyAsync(shard, cause, cancellation).ConfigureAwait(false);
        }

        using var spool = copy.Spool;
        using var stored = spool.OpenRead();
        foreach (int length in copy.Lengths)
        {
            byte[] items = new byte[length];
            await stored.ReadExactlyAsync(items, cancellation).ConfigureAwait(false);
            yield return new(SourceReader.CopyFor(cause), items);
        }

        yield return copy.Last;
    }

    /// <summary>The state lies between two marks in the shard's log.</summary>
    private async Task<Copy?> TryCopyAsync(int shard, FlushCause cause, CancellationToken cancellation)
    {
        await sources.StartListingAsync(slot, source, cancellation).ConfigureAwait(false);
        long before = await MarkAsync(shard, cancellation).ConfigureAwait(false);
        return await sources.ReadAsync(source, async state =>
        {
            long after = await MarkAsync(shard, cancellation).ConfigureAwait(false);
            return await LocateAsync(shard, state?.Position ?? 0, before, after, cancellation).ConfigureAwait(false) is { } lsn
                ? await WorkerPool.Shared.RunAsync(() => Write(state, cause, lsn, cancellation), cancellation).ConfigureAwait(false)
                : null;
        }, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// The record after which the changes continue a state with that entry. Null if the records between the marks do not tell: an entry
    /// lacks its list, or a deletion has made the numbers of entries ambiguous.
    /// </summary>
    private async Task<long?> LocateAsync(int shard, long entry, long before, long after, CancellationToken cancellation)
    {
        long found = before;
        await foreach (var piece in changes.ReadAsync(shard, new(FeedStage.Reading, before), cancellation).ConfigureAwait(false))
        {
            for (int at = 0; at < piece.Items.Length;)
            {
                var item = ChangeItem.Read(piece.Items, ref at);
                if (item.Code == ChangeCode.Flush) return null;
                if (item.Code == ChangeCode.Begin && TransactionPlace.Read(item.First) is var place && place.Entry <= entry)
                    found = place.Lsn;
            }

            if (piece.Position.Stage == FeedStage.Reading && piece.Position.Lsn >= after) return found;
        }

        return null;
    }

    /// <summary>Appends a record. All that was committed before lies before it.</summary>
    private async Task<long> MarkAsync(int shard, CancellationToken cancellation)
    {
        var reply = await slots.Ask(shard, slot, SlotCommand.Mark).WaitAsync(cancellation).ConfigureAwait(false);
        if (reply.Error is { } error) throw ChangeFeedException.Of(SlotErrors.IsSealed(error) ? PeerErrors.SlotsMoving : error);
        return reply.Source == source.Text ? reply.Restart : throw ChangeFeedException.CreatedLater(shard);
    }

    /// <param name="Spool">Has all pieces but the last.</param>
    private sealed record Copy(Spool Spool, List<int> Lengths, FeedPiece Last);
}
