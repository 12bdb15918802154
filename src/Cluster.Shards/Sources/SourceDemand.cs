using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Slots;

namespace Cluster.Shards.Sources;

/// <summary>
/// What a node knows of the tables whose changes slots want from one page log. It may be outdated, which only costs a consumer another
/// copy, or the writer needless lists (docs/design/feed.md#rows-and-documents). Thread-safe.
/// Invariant: an answer never replaces that to a later question.
/// </summary>
/// <param name="ask">Asks the leader of the log's shard. It throws a <see cref="PageLogException"/>.</param>
internal sealed class SourceDemand(Func<Task<SlotSource?>> ask)
{
    /// <summary>For this long a writer may go on listing for a slot that is gone.</summary>
    private const int RefreshMillis = 10_000;

    private readonly Lock _gate = new();
    private volatile SlotSource? _current;
    private long _questions, _answered, _askedAt;

    /// <summary>For a log outside a node.</summary>
    public static SourceDemand None => new(static () => Task.FromResult<SlotSource?>(null));

    /// <summary>Null without a slot. It stays the same object until the demand changes.</summary>
    public SlotSource? Current => _current;

    /// <param name="isAllowed">Whether the feature level has such slots.</param>
    public static SourceDemand Of(ShardRouter router, string log, Func<bool> isAllowed) => new(async () =>
    {
        if (!isAllowed()) return null;
        int home = SlotSource.Parse(log)!.Home;
        var rows = await new SlotClient(router).AskAllAsync(log, SlotCommand.Demand, CancellationToken.None, home).ConfigureAwait(false);
        var (shard, reply) = rows.Single();
        return reply.Error is { } error
            ? throw new PageLogException(PageLogProblem.Unavailable, $"shard {shard}: {error}")
            : SlotSource.Parse(reply.Source);
    });

    /// <summary>For a write. It also notices, in the background, that slots were dropped or lost.</summary>
    public SlotSource? ForWrite()
    {
        if (_current is not null && Environment.TickCount64 - Volatile.Read(ref _askedAt) > RefreshMillis) _ = TryRefreshAsync();
        return _current;
    }

    /// <summary>On return it has every slot that was created before the call.</summary>
    public async Task RefreshAsync()
    {
        long question = Interlocked.Increment(ref _questions);
        Volatile.Write(ref _askedAt, Environment.TickCount64);
        var wanted = await ask().ConfigureAwait(false);
        lock (_gate)
        {
            if (question < _answered) return;
            _answered = question;
            if (wanted?.Text != _current?.Text) _current = wanted;
        }
    }

    private async Task TryRefreshAsync()
    {
        try
        {
            await RefreshAsync().ConfigureAwait(false);
        }
        catch (PageLogException)
        {
            // The writer goes on listing, and a later write asks again.
        }
    }
}
