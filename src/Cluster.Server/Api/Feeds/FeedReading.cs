using System.Runtime.CompilerServices;
using Cluster.Actors.Slots;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage.Errors;
using Cluster.Storage.Records;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// One request's reading of all shards. It copies one shard at a time, follows the others meanwhile, and begins the children of a move
/// when their parents have ended. So the changes of a key stay in order.
/// </summary>
/// <param name="cursor">It moves past each piece before that is returned.</param>
internal sealed class FeedReading(
    Func<int, FeedPosition, CancellationToken, IAsyncEnumerable<FeedPiece>> readShard, ChangeFeed changes, SlotClient slots, string slot,
    FeedCursor cursor)
{
    /// <summary>After this long without a piece, the consumer gets an empty one.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(5);

    private readonly Dictionary<int, Source> _sources = [];
    private long? _reportedBehind;

    /// <summary>The records that the replicas have yet to send. Null until all of them have said that.</summary>
    public long? Behind => cursor.IsCopying || _sources.Values.Any(static source => source.Behind is null)
        ? null
        : _sources.Values.Sum(static source => source.Behind);

    /// <param name="ends">If given, the reading ends when each of these shards has reached its record, and no copy is open.</param>
    public async IAsyncEnumerable<byte[]> ReadAsync(Dictionary<int, long>? ends, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var timer = new PeriodicTimer(Quiet);
        var tick = timer.WaitForNextTickAsync(end.Token).AsTask();
        try
        {
            BeginDue(end.Token);
            yield return [];
            while (ends is not { Count: 0 } || cursor.IsCopying)
            {
                await Task.WhenAny(_sources.Values.Select(static source => source.Next).Append(tick)).ConfigureAwait(false);
                if (tick.IsCompleted && await tick.ConfigureAwait(false))
                {
                    KeepUncopiedActive();
                    tick = timer.WaitForNextTickAsync(end.Token).AsTask();
                    yield return [];
                }

                // In turn, so that a busy shard starves no other.
                foreach (var (shard, source) in _sources.Where(static one => one.Value.Next.IsCompleted).ToList())
                {
                    var piece = await TakeAsync(shard, source, end.Token).ConfigureAwait(false);
                    var (stage, lsn, _) = piece.Position;
                    bool hasReachedEnd = stage == FeedStage.Reading && lsn >= ends?.GetValueOrDefault(shard);
                    if (stage == FeedStage.Ended || hasReachedEnd) ends?.Remove(shard);
                    if (IsNews(piece) || ends is { Count: 0 }) yield return piece.Items;
                }
            }
        }
        finally
        {
            // An enumerator cannot be disposed during a read.
            await end.CancelAsync().ConfigureAwait(false);
            foreach (var source in _sources.Values)
            {
                await ((Task)source.Next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await source.Pieces.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// A database shares its shard with other data, such as the consumer's own cursor. Their records must not cause batches, or storing
    /// each cursor would cause the next.
    /// </summary>
    private bool IsNews(FeedPiece piece)
    {
        bool isNews = cursor.Home is null || piece.Items is not [] || piece.Position.Stage != FeedStage.Reading
            || _reportedBehind is null || (_reportedBehind > 0 && Behind == 0);
        if (isNews) _reportedBehind = Behind;
        return isNews;
    }

    private async Task<FeedPiece> TakeAsync(int shard, Source source, CancellationToken cancellation)
    {
        Invariant.Check(await source.Next.ConfigureAwait(false), "a source ends only after its last piece");
        var piece = source.Pieces.Current;
        (cursor.Positions[shard], source.Behind) = (piece.Position, piece.Behind);
        if (piece.Position.Stage == (source.IsCopy ? FeedStage.Copying : FeedStage.Reading))
        {
            source.Next = source.Pieces.MoveNextAsync().AsTask();
            return piece;
        }

        _sources.Remove(shard);
        await source.Pieces.DisposeAsync().ConfigureAwait(false);
        if (piece.Position.Stage == FeedStage.Ended) await ListChildrenAsync(shard, cancellation).ConfigureAwait(false);
        BeginDue(cancellation);
        return piece;
    }

    /// <summary>
    /// A child begins where it got the slot, which is after its keys arrived. That is looked up while the parent still has the slot, so
    /// it cannot be the place of a later slot with the same name.
    /// </summary>
    private async Task ListChildrenAsync(int parent, CancellationToken cancellation)
    {
        await changes.AwaitChildrenAsync(parent, cancellation).ConfigureAwait(false);
        foreach (int child in cursor.DueAfter(parent, slots.Map).ToList())
        {
            var (origin, _, _, _) = await changes.Elements.OriginAsync(child, slot, cancellation).ConfigureAwait(false);
            cursor.Positions[child] = new(FeedStage.Reading, origin);
        }

        await changes.Elements.OriginAsync(parent, slot, cancellation).ConfigureAwait(false);
        cursor.ForgetEnded(slots.Map);
    }

    private void BeginDue(CancellationToken cancellation)
    {
        foreach (var (shard, position) in cursor.Positions)
        {
            bool isCopy = position.Stage < FeedStage.Reading;
            if (position.Stage == FeedStage.Ended || _sources.ContainsKey(shard)) continue;
            if (isCopy && _sources.Values.Any(static source => source.IsCopy)) continue;
            var reading = readShard(shard, position, cancellation);
            _sources[shard] = new Source(reading.GetAsyncEnumerator(cancellation), isCopy);
        }
    }

    /// <summary>Nobody waits for the replies: the next sign of life replaces a lost one.</summary>
    private void KeepUncopiedActive()
    {
        foreach (var (shard, position) in cursor.Positions)
            if (position.Stage < FeedStage.Reading) _ = changes.ConfirmAsync(shard, slot, Lsn.None);
    }

    private sealed record Source(IAsyncEnumerator<FeedPiece> Pieces, bool IsCopy)
    {
        public Task<bool> Next { get; set; } = Pieces.MoveNextAsync().AsTask();

        public long? Behind { get; set; }
    }
}
