using Cluster.Actors;
using Cluster.Server.Control.Health;
using Cluster.Server.Users;
using Cluster.Shards.Contracts;

namespace Cluster.Server.Hosting;

/// <summary>
/// What a starting node waits for. The waits for other nodes share one time limit, because without a majority no leader is elected, and
/// the node must still serve what it can. Every wait ends when the node stops.
/// </summary>
internal sealed class ReadinessWaits(NodeContext node, NodeHealth health, NodeSignals signals, TimeSpan limit) : IDisposable
{
    /// <summary>How long the start waits for a slow meta shard to confirm the users.</summary>
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(5);

    private readonly long _since = TimeProvider.System.GetTimestamp();
    private readonly PeriodicTimer _timer = new(Poll);

    private NodeShards Shards => node.Shards!;

    /// <summary>Waits briefly for leaders, so that the first commands need not.</summary>
    public async Task ForShardActorsAsync()
    {
        var queues = Shards.Directory.Map.Serving.Prepend(ShardId.Meta).Select(Shards.Router.QueueOf);
        while (IsWithin(limit) && !(health.Shards!.KnowsAllLeaders && queues.All(queue => queue.IsServed)))
            await _timer.WaitForNextTickAsync().ConfigureAwait(false);

        // The services read the topology, whose actor may start after the shards have elected their leaders.
        while (!signals.IsStopping && node.Topology is null) await _timer.WaitForNextTickAsync().ConfigureAwait(false);
    }

    public async Task ForUsersAsync(AccessControl access)
    {
        while (IsWithin(limit) && access.IsBehind) await _timer.WaitForNextTickAsync().ConfigureAwait(false);
    }

    /// <summary>Commands are already forwarded to other nodes' replicas. This node is ready once its own are open.</summary>
    public async Task ForOwnReplicasAsync()
    {
        while (!signals.IsStopping && Shards is HostedShards { Opening: > 0 and var opening })
        {
            health.NotReadyBecause = $"opening {opening} of {Shards.Directory.Map.Running.Length} shards";
            await _timer.WaitForNextTickAsync().ConfigureAwait(false);
        }

        while (IsWithin(limit) && (HasLeaderlessShard() || health.Shards!.LacksLinkToLeader))
            await _timer.WaitForNextTickAsync().ConfigureAwait(false);
        while (IsWithin(ConfirmationTimeout) && health.IsHoldEnding) await Task.Delay(10 * Poll).ConfigureAwait(false);
    }

    /// <summary>Has no time limit. Returns false if the node stops first.</summary>
    public async Task<bool> ForReadinessAsync()
    {
        while (!signals.IsStopping && health.NotReadyAfterStart is not null) await Task.Delay(10 * Poll).ConfigureAwait(false);
        return !signals.IsStopping;
    }

    public void Dispose() => _timer.Dispose();

    private bool IsWithin(TimeSpan time) => !signals.IsStopping && TimeProvider.System.GetElapsedTime(_since) < time;

    private bool HasLeaderlessShard() => Shards.Directory.Serving.Any(static cell => cell.Leadership.Leader is null);
}
