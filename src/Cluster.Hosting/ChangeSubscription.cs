using System.Runtime.CompilerServices;
using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Storage;
using Cluster.Storage.Keys;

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
    private int? _database = 0;

    internal ChangeSubscription(string slot, ChangeFeed feed, SlotClient slots) => (_slot, _feed, _slots) = (slot, feed, slots);

    /// <summary>The number of shards.</summary>
    public int Shards => _slots.Shards;

    /// <summary>The same feed for another database than 0. A SWAPDB of that database ends it.</summary>
    /// <param name="database">From 0 to 15.</param>
    public ChangeSubscription OfDatabase(int database) => database is >= 0 and < DatabaseTable.Count
        ? new(_slot, _feed, _slots) { _database = database }
        : throw new ArgumentOutOfRangeException(nameof(database), database, "Expected a database from 0 to 15.");

    /// <summary>The same feed for all databases, with their swaps.</summary>
    public ChangeSubscription OfAllDatabases() => new(_slot, _feed, _slots) { _database = null };

    /// <summary>Creates the slot on each shard that lacks it. It then keeps all later changes, within the default limits.</summary>
    public Task CreateAsync(CancellationToken cancellationToken = default) =>
        AskAllAsync(SlotCommand.Create(archiver: false, from: 0, recordsMax: 0, bytesMax: 0, TimeSpan.Zero), cancellationToken);

    /// <summary>Drops the slot, which frees its log.</summary>
    public Task DropAsync(CancellationToken cancellationToken = default) => AskAllAsync(SlotCommand.Drop(), cancellationToken);

    /// <summary>Confirms the batch and all earlier ones of its shard. A failover may undo the last seconds of that.</summary>
    public Task ConfirmAsync(ChangeBatch batch, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        return AskAsync(Checked(batch.Shard), SlotCommand.Advance(batch.Through, now: false), cancellationToken);
    }

    /// <summary>Reads all shards from the slot on, and waits for more. This node needs a replica of each.</summary>
    /// <param name="after">By shard, a stored <see cref="ChangeBatch.Through"/>. Changes up to it are skipped.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public async IAsyncEnumerable<ChangeBatch> ReadAsync(
        IReadOnlyDictionary<int, long>? after = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var shards = Enumerable.Range(0, Shards)
            .Select(shard => ReadAsync(shard, after?.GetValueOrDefault(shard) ?? 0, end.Token).GetAsyncEnumerator(end.Token)).ToArray();
        var reads = Array.ConvertAll(shards, shard => shard.MoveNextAsync().AsTask());
        try
        {
            while (true)
            {
                await Task.WhenAny(reads).ConfigureAwait(false);
                // In turn, so that a busy shard starves no other.
                for (int i = 0; i < shards.Length; i++)
                {
                    if (!reads[i].IsCompleted) continue;
                    if (!await reads[i].ConfigureAwait(false)) yield break;
                    yield return shards[i].Current;
                    reads[i] = shards[i].MoveNextAsync().AsTask();
                }
            }
        }
        finally
        {
            // An enumerator cannot be disposed during a read.
            await end.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(reads)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var shard in shards) await shard.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Reads one shard from the slot on, and waits for more. This node needs a replica of it.</summary>
    /// <param name="shard">From 0.</param>
    /// <param name="after">A stored <see cref="ChangeBatch.Through"/>. Changes up to it are skipped.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public async IAsyncEnumerable<ChangeBatch> ReadAsync(
        int shard, long after = 0, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var records in _feed.ReadPiecesAsync(Checked(shard), _slot, new Lsn(after), cancellationToken).ConfigureAwait(false))
        {
            var changes = new List<Change>();
            for (var reader = new ChangeReader(records, _database); reader.TryNext(out var change);)
                changes.Add(change with { Key = change.Key.ToArray(), Value = change.Value.ToArray() });
            // A slow application must not keep other readers from their turn at large records.
            records.Dispose();
            if (records.Last > records.After) yield return new ChangeBatch(shard, records.Last.Value, changes);
        }
    }

    private int Checked(int shard) => shard >= 0 && shard < Shards
        ? shard
        : throw new ArgumentOutOfRangeException(nameof(shard), shard, $"Expected a shard from 0 to {Shards - 1}.");

    private Task AskAllAsync(SlotCommand command, CancellationToken cancellation) =>
        Task.WhenAll(Enumerable.Range(0, Shards).Select(shard => AskAsync(shard, command, cancellation)));

    private async Task AskAsync(int shard, SlotCommand command, CancellationToken cancellation)
    {
        var reply = await _slots.Ask(shard, _slot, command).WaitAsync(cancellation).ConfigureAwait(false);
        if (reply.Error is { } error) throw ChangeFeedException.Of(error);
    }
}
