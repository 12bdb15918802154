using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using Xunit.Sdk;

namespace Cluster.Actors.Tests.Remoting;

using AkkaCluster = Akka.Cluster.Cluster;
using static Akka.Cluster.ClusterEvent;

/// <summary>The kit's system and others as nodes of one cluster. Only the test downs nodes.</summary>
public abstract class ClusterNodes : Akka.TestKit.Xunit2.TestKit
{
    /// <summary>The timeout for expected events.</summary>
    protected static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <summary>Many rounds of gossip and leader actions, for asserting that nothing happens.</summary>
    protected static readonly TimeSpan ManyRounds = TimeSpan.FromMilliseconds(600);

    private const string Quick = """
        akka {
          coordinated-shutdown.run-by-actor-system-terminate = off
          cluster {
            downing-provider-class = ""
            allow-weakly-up-members = off
            gossip-interval = 50ms
            leader-actions-interval = 50ms
            unreachable-nodes-reaper-interval = 50ms
            periodic-tasks-initial-delay = 20ms
            retry-unsuccessful-join-after = 300ms
            failure-detector { heartbeat-interval = 100ms, acceptable-heartbeat-pause = 1500ms, expected-response-after = 100ms }
          }
        }
        """;

    private readonly List<ActorSystem> _others = [];

    protected ClusterNodes() : base(NodeConfig.With(Quick), "members")
    {
        Here = AkkaCluster.Get(Sys);
    }

    /// <summary>The kit's own node.</summary>
    protected AkkaCluster Here { get; }

    protected AkkaCluster Start(string settings = "")
    {
        var system = ActorSystem.Create("members", ConfigurationFactory.ParseString(settings).WithFallback(NodeConfig.With(Quick)));
        _others.Add(system);
        return AkkaCluster.Get(system);
    }

    protected AkkaCluster StartAgain(Address address) => Start("akka.remote.dot-netty.tcp.port = " + address.Port);

    /// <summary>Starts a node and waits until all members see it as up.</summary>
    protected async Task<AkkaCluster> Join(string settings = "")
    {
        if (Here.SelfMember.Status != Akka.Cluster.MemberStatus.Up) await Here.JoinAsync(Here.SelfAddress).WaitAsync(Limit);
        var node = Start(settings);
        await node.JoinAsync(Here.SelfAddress).WaitAsync(Limit);
        await AwaitConditionAsync(() => Task.FromResult(AllUp()), Limit, TimeSpan.FromMilliseconds(10));
        return node;
    }

    /// <summary>Terminates a node without a leave.</summary>
    protected static Task Crash(AkkaCluster node)
    {
        ((ExtendedActorSystem)node.System).Abort();
        return node.System.WhenTerminated.WaitAsync(Limit);
    }

    /// <summary>The events of membership and reachability, as this node sees them from now on.</summary>
    protected TestProbe Events(AkkaCluster? node = null)
    {
        node ??= Here;
        var probe = CreateTestProbe(node.System);
        node.Subscribe(probe.Ref, SubscriptionInitialStateMode.InitialStateAsSnapshot, typeof(IMemberEvent), typeof(IReachabilityEvent));
        probe.ExpectMsg<CurrentClusterState>(Limit);
        return probe;
    }

    /// <summary>Everything up to and including the first event that fits.</summary>
    protected static List<IClusterDomainEvent> Until(TestProbe events, Predicate<IClusterDomainEvent> last)
    {
        var seen = new List<IClusterDomainEvent>();
        do
        {
            seen.Add(events.ReceiveOne(Limit) as IClusterDomainEvent ?? throw new XunitException("saw only: " + string.Join("; ", seen)));
        }
        while (!last(seen[^1]));

        return seen;
    }

    /// <summary>What comes while many rounds go by.</summary>
    protected static IReadOnlyList<object> ManyRoundsOf(TestProbe events) => events.ReceiveWhile<object>(ManyRounds, message => message);

    protected override void AfterAll()
    {
        foreach (var system in _others) ((ExtendedActorSystem)system).Abort();
        base.AfterAll();
        foreach (var system in _others) Shutdown(system, Limit);
    }

    private bool AllUp()
    {
        var living =
            _others.Where(system => !system.WhenTerminated.IsCompleted).Select(system => AkkaCluster.Get(system)).Append(Here).ToList();
        var joined = living.Where(node => node.SelfMember.Status == Akka.Cluster.MemberStatus.Up).ToList();
        return joined.All(node =>
            node.State.Members.Count(member =>
                member.Status == Akka.Cluster.MemberStatus.Up) >= joined.Count && node.State.Unreachable.IsEmpty);
    }
}
