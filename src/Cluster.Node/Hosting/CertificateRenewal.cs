using System.Threading.Channels;
using Cluster.Actors;
using Cluster.Actors.Shards;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Hosting;

/// <summary>
/// Brings a renewed certificate into remoting. An ActorSystem shows one certificate for life, so it has to be replaced.
/// The node hands over what it leads and answers what is under way. New commands wait in their queues for the next ActorSystem.
/// </summary>
/// <param name="handOver">Gives the shards that this node leads to other nodes.</param>
internal sealed class CertificateRenewal(NodeContext node, ActorSystemRunner actors, Func<Task> handOver, TimeSpan timeout, ILogger log)
{
    /// <summary>Several times what the replacement takes.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>Turns follow the agreed time of day, so that no two nodes are away together, whenever each got its file.</summary>
    public static TimeSpan UntilTurn(int place, int nodes, DateTimeOffset now)
    {
        if (nodes <= 1) return TimeSpan.Zero;
        long cycle = Turn.Ticks * nodes;
        return TimeSpan.FromTicks(((Turn.Ticks * place) + cycle - (now.UtcTicks % cycle)) % cycle);
    }

    /// <summary>Runs until the node stops. Renewals that come during one wait count as one.</summary>
    public async Task RunAsync(NodeCertificate certificate, CancellationToken stopping)
    {
        var renewals = Channel.CreateBounded<bool>(1);
        certificate.Renewed += () => renewals.Writer.TryWrite(true);
        renewals.Writer.TryWrite(true); // the file may have changed while the first ActorSystem started
        try
        {
            while (await renewals.Reader.ReadAsync(stopping).ConfigureAwait(false))
            {
                if (ReferenceEquals(actors.ShownCertificate, certificate.Current)) continue;
                var nodes = node.Topology?.Content.Nodes ?? [];
                int place = nodes.Count(other => other.Id.CompareTo(node.Contact.Self.Id) < 0);
                var now = TimeProvider.System.GetUtcNow().AddMicroseconds(-node.Clocks.WallError);
                await Task.Delay(UntilTurn(place, nodes.Length, now), stopping).ConfigureAwait(false);
                if (node.Shards is { } shards) await ReplaceWhileServingAsync(shards, stopping).ConfigureAwait(false);
                else await ReplaceAsync(() => true, stopping).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The next start reads the new file.
        }
    }

    private async Task ReplaceWhileServingAsync(NodeShards shards, CancellationToken stopping)
    {
        await handOver().ConfigureAwait(false);
        var serving = Enumerable.Range(0, shards.Directory.Shards).Select(shard => shards.Directory[shard]).Where(Serves).ToArray();
        var queues = shards.Router.Queues.ToArray();
        long since = TimeProvider.System.GetTimestamp();
        foreach (var queue in queues) queue.Pause();
        try
        {
            // Half of the time-out is left for the commands that wait.
            if (!await UntilAsync(() => queues.All(queue => queue.Unanswered == 0), timeout / 2, stopping).ConfigureAwait(false))
                log.LogWarning("some commands are still unanswered; they get an error because remoting restarts with a new certificate");

            // A transfer may have failed under load, or a shard may have come back.
            await handOver().ConfigureAwait(false);
            await ReplaceAsync(() => queues.All(queue => queue.IsServed) && serving.All(Serves), stopping).ConfigureAwait(false);
        }
        finally
        {
            foreach (var queue in queues) queue.Resume();
        }

        double waited = TimeProvider.System.GetElapsedTime(since).TotalMilliseconds;
        log.LogInformation("commands go on after a pause of {Milliseconds:F0} ms for the renewed certificate", waited);
    }

    private async Task ReplaceAsync(Func<bool> isReady, CancellationToken stopping)
    {
        stopping.ThrowIfCancellationRequested();
        int before = actors.Rebuilds;
        actors.Rebuild("the certificate was renewed", isPlanned: true);
        if (!await UntilAsync(() => actors.Rebuilds > before && isReady(), timeout, stopping).ConfigureAwait(false))
            log.LogWarning("not every shard serves {Seconds} s after remoting restarted with a new certificate", timeout.TotalSeconds);
    }

    private static bool Serves(ShardCell cell) =>
        cell is { HasLocalReplica: true, State: ShardState.Replicating or ShardState.Leading, Leadership.Leader: not null };

    private static async Task<bool> UntilAsync(Func<bool> condition, TimeSpan limit, CancellationToken stopping)
    {
        long since = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(PollInterval);
        while (!condition())
        {
            if (TimeProvider.System.GetElapsedTime(since) >= limit) return false;
            await timer.WaitForNextTickAsync(stopping).ConfigureAwait(false);
        }

        return true;
    }
}
