using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;

namespace Cluster.Actors.Membership;

using AkkaCluster = Akka.Cluster.Cluster;

/// <summary>Checks twice a second for members that have been unreachable too long.</summary>
internal sealed class DowningActor : UntypedActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    private readonly NodeExtension _extension;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<UniqueAddress, long> _unreachableSince = [];

    /// <summary>Members that only other nodes cannot reach. The time is long.MaxValue once that is logged.</summary>
    private readonly Dictionary<UniqueAddress, long> _sparedSince = [];
    private long _round;

    public DowningActor(NodeExtension extension)
    {
        _extension = extension;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The end of a cut link cannot. A refused certificate does not matter, and all nodes may have one.</summary>
    internal static bool CanTellTheDead(TopologySnapshot? topology, Guid self) => topology?.HasCutLink(self) != true;

    /// <summary>Akka monitors only some members of a large cluster. The reports of the nodes cover the rest.</summary>
    internal static bool Reaches(Address member, IFailureDetectorRegistry<Address> detector, TopologySnapshot? topology) =>
        detector.IsMonitoring(member)
            ? detector.IsAvailable(member)
            : topology is not null && topology.Content.Nodes.Any(node => node.Remote == member.ToString() && topology.Hears(node.Id));

    /// <summary>Akka completes no join, leave or removal while a member is unreachable. An abandoned address never answers again.</summary>
    internal static bool IsInTheWay(Address member, IEnumerable<MemberStatus> statuses, TopologySnapshot? topology) =>
        statuses.Any(status => status != MemberStatus.Up) || topology?.Content.Nodes.Any(node => node.Remote == member.ToString()) != true;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case MetaLeadership leadership: OnLeadership(leadership); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreStart() => Timers.StartPeriodicTimer("tick", Tick.Instance, TickInterval);

    private void OnTick()
    {
        if (_extension.Context is not { } node) return;
        // The next leader starts its own count.
        if (!node.LeadsMeta || !CanTellTheDead(node.Topology, node.Contact.Self.Id))
        {
            _unreachableSince.Clear();
            _sparedSince.Clear();
            return;
        }

        long now = Environment.TickCount64;
        var unreachable = Unreachable(AkkaCluster.Get(Context.System), node);
        var known = new HashSet<UniqueAddress>();
        bool due = false;
        foreach (var member in unreachable)
        {
            known.Add(member.UniqueAddress);
            _unreachableSince.TryAdd(member.UniqueAddress, now);
            due |= IsDue(member, node, now);
        }

        foreach (var member in _unreachableSince.Keys.ToArray())
            if (!known.Contains(member)) _unreachableSince.Remove(member);

        if (due) node.MetaShard?.Tell(new ConfirmMetaLeadership(++_round), Self);
        LogSpared(known, node.Membership.DownAfter, now);
    }

    private void LogSpared(HashSet<UniqueAddress> unreachableHere, TimeSpan downAfter, long now)
    {
        var spared = AkkaCluster.Get(Context.System).State.Unreachable.Where(member => member.Status != MemberStatus.Down)
            .Select(member => member.UniqueAddress).Except(unreachableHere).ToArray();
        foreach (var member in _sparedSince.Keys.Except(spared).ToArray()) _sparedSince.Remove(member);
        foreach (var member in spared)
        {
            if (_sparedSince.TryAdd(member, now) || now - _sparedSince[member] < downAfter.TotalMilliseconds) continue;
            _sparedSince[member] = long.MaxValue;
            _log.Info("member {Address} stays in the Akka cluster: another node cannot reach it, but this one can", member.Address);
        }
    }

    private void OnLeadership(MetaLeadership message)
    {
        if (!message.Confirmed || !_round.Equals(message.Tag) || _extension.Context is not { } node) return;
        long now = Environment.TickCount64;
        var cluster = AkkaCluster.Get(Context.System);
        foreach (var member in Unreachable(cluster, node))
        {
            if (!IsDue(member, node, now)) continue;
            _log.Warning("member {Address} was unreachable for {Seconds:F1} s: the meta shard's quorum removes it from the Akka cluster",
                member.Address, (now - _unreachableSince[member.UniqueAddress]) / 1000.0);
            cluster.Down(member.Address);
        }
    }

    private bool IsDue(Member member, NodeContext node, long now) =>
        member.Status is not (MemberStatus.Down or MemberStatus.Removed)
        && _unreachableSince.TryGetValue(member.UniqueAddress, out long since) && now - since >= node.Membership.DownAfter.TotalMilliseconds
        && IsInTheWay(member.Address, AkkaCluster.Get(Context.System).State.Members.Select(other => other.Status), node.Topology);

    private static IEnumerable<Member> Unreachable(AkkaCluster cluster, NodeContext node) =>
        cluster.State.Unreachable.Where(member => !Reaches(member.Address, cluster.FailureDetector, node.Topology));

    private sealed class Tick
    {
        public static readonly Tick Instance = new();
    }
}
