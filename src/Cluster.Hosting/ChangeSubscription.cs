using System.Runtime.CompilerServices;
using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Server.Api.Feeds;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Hosting;

/// <summary>
/// The change feed of one replication slot on all shards. The slot keeps what has not been confirmed, so reading resumes on any node,
/// also after a restart or a failover. Delivery is at least once. Failures are a <see cref="ChangeFeedException"/>.
/// </summary>
public sealed class ChangeSubscription
{
    private readonly string _slot;
    private readonly ChangeFeed _feed;
    private readonly SlotClient _slots;
    private readonly ShardPieces _pieces;
    private readonly StringPositions _positions;
    private int? _database = 0;
    private string[] _stored = [];

    internal ChangeSubscription(string slot, ChangeFeed feed, SlotClient slots, ShardPieces pieces) =>
        (_slot, _feed, _slots, _pieces, _positions) = (slot, feed, slots, pieces, new StringPositions(feed, slots, slot));

    /// <summary>The numbers of the shards that have a feed. A move's parents come before their children.</summary>
    public IReadOnlyList<int> Shards => SlotClient.WithFeeds(_slots.Map);

    /// <summary>The same feed for another database than 0. A SWAPDB of that database ends it.</summary>
    /// <param name="database">From 0 to 15.</param>
    public ChangeSubscription OfDatabase(int database) => database is >= 0 and < DatabaseTable.Count
        ? new(_slot, _feed, _slots, _pieces) { _database = database, _stored = _stored }
        : throw new ArgumentOutOfRangeException(nameof(database), database, "Expected a database from 0 to 15.");

    /// <summary>The same feed for all databases, with their swaps.</summary>
    public ChangeSubscription OfAllDatabases() => new(_slot, _feed, _slots, _pieces) { _database = null, _stored = _stored };

    /// <summary>
    /// The same feed, which reads each shard after its stored position. The reading fails if one is from before a restore or an unsafe
    /// recovery, or if later changes are gone. A text that is no position of this slot is a <see cref="FormatException"/> there.
    /// </summary>
    /// <param name="positions">The last <see cref="ChangeBatch.Position"/> of each shard. A shard without one begins at the slot.</param>
    public ChangeSubscription After(IEnumerable<string> positions)
    {
        ArgumentNullException.ThrowIfNull(positions);
        return new(_slot, _feed, _slots, _pieces) { _database = _database, _stored = [.. positions] };
    }

    /// <summary>Creates the slot on each shard that lacks it. It then keeps all later changes, within the default limits.</summary>
    public Task CreateAsync(CancellationToken cancellationToken = default) =>
        AskAllAsync(SlotCommand.Create(archiver: false, from: 0, recordsMax: 0, bytesMax: 0, TimeSpan.Zero), cancellationToken);

    /// <summary>Drops the slot, which frees its log.</summary>
    public Task DropAsync(CancellationToken cancellationToken = default) => AskAllAsync(SlotCommand.Drop(), cancellationToken);

    /// <summary>
    /// Confirms the batch, all earlier ones of its shard, and those that the same reading has delivered from the shard's parents.
    /// A failover may undo the last seconds of that.
    /// </summary>
    public Task ConfirmAsync(ChangeBatch batch, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        Checked(batch.Shard);
        return ConfirmInOrderAsync(batch, cancellationToken);
    }

    /// <summary>
    /// Reads all shards from the slot on, and waits for more. After a move it finishes the parents and goes on in their children, so the
    /// changes of a key stay in order.
    /// </summary>
    /// <param name="after">By shard, a stored <see cref="ChangeBatch.Through"/>. The slot must not have passed a later change.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public async IAsyncEnumerable<ChangeBatch> ReadAsync(
        IReadOnlyDictionary<int, long>? after = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var (readings, ended) = (new List<Reading>(), new Dictionary<int, EndedFeed>());
        var stored = ParseStored();
        try
        {
            for (BeginDue(); ;)
            {
                await Task.WhenAny(readings.Select(reading => reading.Next)).ConfigureAwait(false);
                // In turn, so that a busy shard starves no other.
                foreach (var reading in readings.FindAll(reading => reading.Next.IsCompleted))
                {
                    if (reading.Next.Exception?.InnerException is ChangeFeedException { Children.Count: > 0 } last)
                    {
                        readings.Remove(reading);
                        await reading.Batches.DisposeAsync().ConfigureAwait(false);
                        ended[reading.Shard] = new EndedFeed(reading.Shard, last.Through.Value, reading.Earlier);
                        BeginDue();
                        continue;
                    }

                    if (!await reading.Next.ConfigureAwait(false)) yield break;
                    yield return reading.Batches.Current with { Earlier = reading.Earlier };
                    reading.Next = reading.Batches.MoveNextAsync().AsTask();
                }
            }
        }
        finally
        {
            // An enumerator cannot be disposed during a read.
            await end.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(readings.Select(reading => reading.Next))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var reading in readings) await reading.Batches.DisposeAsync().ConfigureAwait(false);
        }

        // A shard is gone only when its slots have passed its end.
        void BeginDue()
        {
            var map = _slots.Map;
            foreach (var (shard, position) in stored)
            {
                bool isDue = position.Stage != FeedStage.Ended && !ended.ContainsKey(shard) && !IsRead(shard);
                if (isDue && !map.Runs(shard)) throw StringPositions.Dropped(shard);
            }

            foreach (int shard in SlotClient.WithFeeds(map).Where(shard => !ended.ContainsKey(shard) && !IsRead(shard)))
            {
                var parents = map.ParentsOf(shard);
                if (parents.Any(parent => !ended.ContainsKey(parent) && (map.Runs(parent) || IsRead(parent)))) continue;
                var batches = ReadAsync(shard, after?.GetValueOrDefault(shard) ?? 0, end.Token).GetAsyncEnumerator(end.Token);
                readings.Add(new Reading(shard, batches, [.. parents.Select(ended.GetValueOrDefault).OfType<EndedFeed>()]));
            }
        }

        bool IsRead(int shard) => readings.Exists(reading => reading.Shard == shard);
    }

    /// <summary>
    /// Reads one shard from the slot on, and waits for more. If this node's replica is missing or fails, it reads from another node. After
    /// a move it ends with an exception that has <see cref="ChangeFeedException.Children"/>.
    /// </summary>
    /// <param name="shard">From 0.</param>
    /// <param name="after">A stored <see cref="ChangeBatch.Through"/>. The slot must not have passed a later change.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public async IAsyncEnumerable<ChangeBatch> ReadAsync(
        int shard, long after = 0, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Checked(shard);
        FeedPosition? stored = after == 0 && ParseStored().TryGetValue(shard, out var found) ? found : null;
        var position = stored ?? StringSource.After(after);
        var pieces = position.Stage == FeedStage.Ended
            ? AsyncEnumerable.Empty<FeedPiece>()
            : _pieces.ReadAsync(new StringSource(_feed, _slot, shard, _database), position, cancellationToken);
        bool hasPosition = stored is not null;
        await foreach (var piece in pieces.ConfigureAwait(false))
        {
            position = piece.Position;
            if (stored is not null && position is { Stage: FeedStage.Ended, Lsn: 0 }) throw StringPositions.Dropped(shard);

            // The end may become known only after the last records. The consumer's position must still learn of it.
            if (piece.Items is [] && !(hasPosition && position is { Stage: FeedStage.Ended, Lsn: > 0 })) continue;
            hasPosition = true;
            List<Change> changes = piece.Items is [] ? [] : ChangeItems.Read(shard, piece.Items);
            yield return new ChangeBatch(shard, position.Lsn, changes) { Position = _positions.TextOf(shard, position) };
        }

        // This node's own topology must have the children, before anybody is sent to them.
        throw await _feed.EndOfAsync(shard, new Lsn(position.Lsn), cancellationToken).ConfigureAwait(false);
    }

    private Dictionary<int, FeedPosition> ParseStored() => _stored.Select(_positions.Parse).ToDictionary();

    private int Checked(int shard) => shard >= 0 && shard < _slots.Shards
        ? shard
        : throw new ArgumentOutOfRangeException(nameof(shard), shard, $"Expected a shard from 0 to {_slots.Shards - 1}.");

    private async Task AskAllAsync(SlotCommand command, CancellationToken cancellation)
    {
        foreach (var (_, reply) in await _slots.AskAllAsync(_slot, command, cancellation).ConfigureAwait(false))
            if (reply.Error is { } error) throw ChangeFeedException.Of(error);
    }

    private async Task ConfirmInOrderAsync(ChangeBatch batch, CancellationToken cancellation)
    {
        foreach (var parent in batch.Earlier.Where(parent => !parent.IsConfirmed))
        {
            await ConfirmInOrderAsync(parent.Last, cancellation).ConfigureAwait(false);
            parent.IsConfirmed = true;
        }

        string? error = await _feed.ConfirmAsync(batch.Shard, _slot, new Lsn(batch.Through)).WaitAsync(cancellation).ConfigureAwait(false);
        // A parent without the slot has nothing left to deliver.
        if (error is not null && !SlotErrors.IsSealed(error)) throw ChangeFeedException.Of(error);
    }

    private sealed record Reading(int Shard, IAsyncEnumerator<ChangeBatch> Batches, EndedFeed[] Earlier)
    {
        public Task<bool> Next { get; set; } = Batches.MoveNextAsync().AsTask();
    }
}
