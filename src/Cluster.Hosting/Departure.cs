using System.Diagnostics;
using Cluster.Server.Hosting;
using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology;
using ClusterConnections;
using Microsoft.Extensions.Logging;

namespace Cluster.Hosting;

/// <summary>Takes a node out of its cluster as an operator would: drain, then forget (M45). One caller at a time.</summary>
internal sealed class Departure(NodeHost host, DepartureMark mark, ILogger log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100), SilenceMax = TimeSpan.FromSeconds(5);

    private bool _isForgotten;

    public bool HasLeft => mark.IsLeaving && (_isForgotten || host.Context!.BootstrapStore.Load().Committed?.HasLeft(Self) == true
        || host.Context.Topology?.Content.HasLeft(Self) == true);

    public int Replicas => Content.Replicas;

    private Guid Self => host.Context!.Contact.Self.Id;

    private TopologyContent Content => host.Context!.Topology!.Content;

    /// <summary>Returns true when the node is empty, and false if it has to stay so that that many nodes serve.</summary>
    /// <exception cref="ClusterNodeException">The cluster refuses the drain.</exception>
    public async Task<bool> HandOverAsync(int minimum, CancellationToken cancellation)
    {
        if (Content.IsReader(Self)) minimum = 0;

        // A dead member takes no replicas. A busy one may be silent for a moment.
        HashSet<Guid> heard = [];
        int CountTakers()
        {
            heard.UnionWith(Content.Nodes.Select(node => node.Id).Where(node => node != Self && IsRunning(node)));
            return With(NodeDuty.Serving).Count(heard.Contains);
        }

        for (var waited = Stopwatch.StartNew(); CountTakers() < minimum; await Task.Delay(Pause, cancellation))
            if (waited.Elapsed > SilenceMax || With(NodeDuty.Serving).Count(node => node != Self) < minimum) return false;
        log.LogInformation("leaving the cluster: handing the replicas over");
        mark.Begin(Content.Nodes.Where(node => node.Id != Self).Select(node => node.Remote));
        await OrderAsync(AdminOperation.Drain, cancellation);
        for (; AdminRules.ReplicasOn(Content, host.Context!.Members, Self) > 0; await Task.Delay(Pause, cancellation))
        {
            // Several nodes may have counted on each other. They agree on who stays by their order in the topology.
            var staying = With(NodeDuty.Draining).Where(IsRunning).Take(minimum - CountTakers());
            if (staying.Contains(Self) || Content.MarkOf(Self).Duty == NodeDuty.Serving) return false;
        }

        return true;
    }

    public async Task ForgetAsync(CancellationToken cancellation)
    {
        await OrderAsync(AdminOperation.Forget, cancellation);
        _isForgotten = true;
    }

    /// <summary>Ends a drain that this node has begun, also in an earlier process.</summary>
    public async Task StayAsync(CancellationToken cancellation)
    {
        if (mark.IsLeaving) await OrderAsync(AdminOperation.EndDrain, cancellation);
        mark.Clear();
    }

    /// <summary>Nodes that leave at the same time need this one to take their replicas.</summary>
    public async Task AwaitOthersAsync(CancellationToken cancellation)
    {
        while (With(NodeDuty.Draining).Any(node => node != Self && IsRunning(node))) await Task.Delay(Pause, cancellation);
    }

    private bool IsRunning(Guid node) => node == Self || host.Context!.Topology!.Hears(node);

    private IEnumerable<Guid> With(NodeDuty duty)
    {
        var content = Content;
        return content.Nodes.Select(node => node.Id).Where(node => content.MarkOf(node).Duty == duty && !content.IsReader(node));
    }

    private async Task OrderAsync(AdminOperation verb, CancellationToken cancellation)
    {
        for (; ; await Task.Delay(Pause, cancellation))
        {
            var batch = CommandBatch.Rent();
            AdminRequest.AddTo(batch, verb, Self, 0);
            var reply = await new SlotClient(host.Context!.Shards!.Router).Submit(ShardId.Meta, batch).WaitAsync(cancellation);
            if (reply.Error is null) return;
            if (RedisError.CodeOf(reply.Error) == RedisCode.Err) throw new ClusterNodeException(RedisError.TextOf(reply.Error), null);
        }
    }
}
