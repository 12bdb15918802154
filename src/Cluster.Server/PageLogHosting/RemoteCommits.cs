using System.Globalization;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Status;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.PageLogHosting;

/// <summary>
/// Tells a node without a running replica that a shard has committed. The leader holds its request until then. Thread-safe.
/// While no leader answers, every attempt counts as a possible commit. That includes a leader of 0.5.0 or older, which lacks the route.
/// </summary>
internal sealed class RemoteCommits(NodeHandle self, PeerClient peers, CancellationToken stopping)
{
    public const string Path = "/link/commit";

    /// <summary>No shard has this LSN, so a leader answers at once.</summary>
    public const long Unknown = long.MaxValue;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100), HoldTime = TimeSpan.FromSeconds(20);

    /// <summary>Returns the shard's commit LSN when it differs from the given one, or <see cref="Unknown"/>. It does not throw.</summary>
    public async Task<long> WaitAsync(ShardCell shard, long after, CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(Pause, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var (changed, leadership) = (shard.Changed, shard.Leadership);
            var asking = AskAsync(shard.Shard, leadership, after, end.Token);
            for (; !asking.IsCompleted && shard.Leadership == leadership; changed = shard.Changed)
                await Task.WhenAny(asking, changed).ConfigureAwait(false);
            await end.CancelAsync().ConfigureAwait(false);
            long lsn = await asking.ConfigureAwait(false);
            if (lsn != after || lsn == Unknown) return lsn;
        }
    }

    /// <summary>The leader's side.</summary>
    public async Task ServeAsync(HttpContext context)
    {
        if (!ReferenceEquals(Caller.Of(context), Caller.Node))
        {
            await context.ReplyAsync(StatusCodes.Status404NotFound, "not found\n").ConfigureAwait(false);
            return;
        }

        long? lsn = self.Backend?.Directory is { } shards && context.TryNumber("shard", out long shard) && shard < shards.Shards
            && context.TryNumber("after", out long after)
                ? await HoldAsync(shards[(int)shard], after, context.RequestAborted).ConfigureAwait(false)
                : null;
        var reply = lsn is { } found
            ? context.ReplyAsync(StatusCodes.Status200OK, found.ToString(CultureInfo.InvariantCulture))
            : context.ReplyAsync(StatusCodes.Status503ServiceUnavailable, "this node does not lead that shard\n");
        await reply.ConfigureAwait(false);
    }

    /// <summary>Null unless this node leads.</summary>
    private async Task<long?> HoldAsync(ShardCell shard, long after, CancellationToken aborted)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        limit.CancelAfter(HoldTime);
        while (true)
        {
            var changed = shard.Changed;
            if (shard.State != ShardState.Leading || stopping.IsCancellationRequested) return null;
            if (shard.CommitLsn != after || limit.IsCancellationRequested) return shard.CommitLsn;
            await changed.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<long> AskAsync(int shard, ShardLeadership leadership, long after, CancellationToken cancellation)
    {
        if (leadership.Leader is not { } id || self.Topology.Current.Find(id) is not { } leader) return Unknown;
        if (peers.Links.RequestsTo(id) is null) return Unknown;
        string url = PeerClient.UrlOf(leader, string.Create(CultureInfo.InvariantCulture, $"{Path}?shard={shard}&after={after}"));
        try
        {
            using var reply = await peers.Lasting.GetAsync(url, cancellation).ConfigureAwait(false);
            string text = await reply.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
            return reply.IsSuccessStatusCode && HttpExchange.TryNumber(text, out long lsn) ? lsn : Unknown;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return Unknown; // The read that follows meets the cause.
        }
    }
}
