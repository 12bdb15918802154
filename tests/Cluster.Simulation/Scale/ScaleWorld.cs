using System.Diagnostics.CodeAnalysis;
using Cluster.Actors.Topology;
using Cluster.Shards.Status;
using Cluster.Simulation.World;
using Cluster.Storage.Keys.Lookup;

namespace Cluster.Simulation.Scale;

/// <summary>
/// A cluster of any size on one thread in virtual time. Unlike <see cref="SimulatedWorld"/> it has the product's intervals and all
/// messages between nodes but Akka's own, and no random faults.
/// </summary>
internal sealed class ScaleWorld : IDisposable
{
    /// <summary>Akka's default failure detector takes about this long.</summary>
    private const long DetectionMicros = 5_000_000;

    private readonly List<ScaleNode> _nodes = [];
    private readonly List<Task> _watched = [];
    private (long Epoch, long At) _newest;
    private SimulationFailedException? _failure;

    public ScaleWorld(int nodes, int shards)
    {
        Network = new MeteredNetwork(Loop);
        _nodes.AddRange(Enumerable.Range(0, nodes).Select(index => new ScaleNode(this, index)));
        var first = TopologyContent.Initial(
            SimulatedWorld.FirstLineage.ClusterId, shards, Replicas, _nodes.Select(static node => node.Entry));
        foreach (var node in _nodes)
            Loop.After(Random.Between(0, 500_000), () => node.Start(first));
    }

    public static int Replicas => 3;

    /// <summary>The defaults, but for the ten minutes that a lost node may stay away.</summary>
    public static MembershipSettings Membership { get; } = new() { ReplaceAfter = TimeSpan.FromSeconds(10) };

    public EventLoop Loop { get; } = new(eventsMax: 300_000_000);

    public SimulationRandom Random { get; } = new(1);

    public EpochDomain Epochs { get; } = new();

    public MeteredNetwork Network { get; }

    public ScaleNode[] Live => [.. _nodes.Where(static node => !node.Machine.IsDead)];

    public ScaleNode MetaLeader => Live.First(static node => node.Topology?.LeadsMeta == true);

    /// <summary>The newest topology.</summary>
    public TopologyContent Content => Live.Select(static node => node.Topology?.Content).MaxBy(static content => content?.Epoch)!;

    /// <summary>The longest time from the first node that adopted an epoch to the last.</summary>
    public long SpreadMicros { get; set; }

    public ScaleNode NodeOf(Guid node) => _nodes[SimulatedWorld.IndexOf(node)];

    public ScaleNode Add()
    {
        var node = new ScaleNode(this, _nodes.Count);
        _nodes.Add(node);
        return node;
    }

    /// <summary>Its process ends, so the others see its connections close.</summary>
    public void Kill(ScaleNode victim)
    {
        victim.Machine.IsDead = true;
        foreach (var node in Live)
        {
            node.Publish(new PeerBroken(victim.Id, Closed: true));
            node.Machine.After(DetectionMicros, () => node.Topology!.Presence.Note(victim.Entry.Remote, 1, MemberChange.Unreachable));
        }
    }

    public void Adopted(long epoch)
    {
        if (epoch > _newest.Epoch)
            _newest = (epoch, Loop.Now);
        SpreadMicros = Math.Max(SpreadMicros, Loop.Now - _newest.At);
    }

    /// <summary>Its failure ends the run.</summary>
    public void Watch(Task task) => _watched.Add(task);

    public void RunFor(long micros)
    {
        for (long until = Loop.Now + micros; Loop.RunNext(until);)
        {
            if (_failure is not null)
                throw _failure;
        }

        if (_watched.Find(static task => task.IsFaulted)?.Exception?.GetBaseException() is { } cause)
            Fail(cause.Message, cause);
    }

    /// <summary>The first failure is kept, because the product may catch the exception.</summary>
    [DoesNotReturn]
    public void Fail(string violation, Exception? cause = null) =>
        throw (_failure ??= new SimulationFailedException(1, Loop.Now, violation, cause));

    /// <summary>Null if every shard has a leader that every node knows.</summary>
    public string? FindUnled()
    {
        var live = Live;
        if (Array.Find(live, static node => node.Topology is null) is { } waiting)
            return $"{waiting.Entry.Name} has no topology";
        foreach (int shard in Content.RunningShards)
        {
            if (live[0].Topology!.Members[shard].Leader is not { } leader || NodeOf(leader).Machine.IsDead
                || NodeOf(leader).Directory[shard].State != ShardState.Leading
                || !Array.TrueForAll(live, node => node.Topology!.Members[shard].Leader == leader))
                return $"not every node knows a leader of shard {shard}";
        }

        return null;
    }

    /// <summary>Null if all nodes have the newest topology, and all replicas and leaders are where it wants them.</summary>
    public string? FindUnsettled()
    {
        var (content, live) = (Content, Live);
        if (content.Map.IsMoving)
            return "a move is under way";
        if (Array.Find(live, node => node.Topology?.Content.Epoch != content.Epoch) is { } late)
            return $"{late.Entry.Name} lacks epoch {content.Epoch}";
        foreach (int shard in content.RunningShards)
        {
            var wanted = content.PlacementOf(shard);
            if (wanted.Any(node => NodeOf(node).Machine.IsDead))
                return $"shard {shard} is placed on a lost node";
            if (NodeOf(wanted[0]).ShardOf(shard).Host.Core is not { IsLeading: true, Configuration: var members })
                return $"the preferred node does not lead shard {shard}";
            if (!members.Learners.IsEmpty || members.Voters.Length != wanted.Length || !wanted.All(members.IsVoter))
                return $"shard {shard} has other replicas than its placement";
        }

        int surplus = live.Sum(static node => node.Replicas.Count()) - content.RunningShards.Sum(one => content.PlacementOf(one).Length);
        return surplus != 0 ? $"{surplus} removed replicas still run" : FindUnled();
    }

    public void Dispose()
    {
        _nodes.ForEach(static node => node.Dispose());
        Network.Dispose();
    }
}
