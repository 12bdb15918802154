using Akka.Actor;
using Akka.Cluster;

namespace Cluster.Actors.Membership;

using AkkaCluster = Akka.Cluster.Cluster;

/// <summary>
/// The akka.cluster.downing-provider-class. Only the meta shard's leader downs unreachable members, after confirming its quorum. So a
/// minority downs no node, not even itself, and two sides never down each other. A member that the leader itself reaches is not downed:
/// Akka reports both ends of a cut link as unreachable, and a new ActorSystem would mend neither.
/// Nor is one downed while it is in nobody's way. If it was only cut off, it returns with its ActorSystem.
/// </summary>
internal sealed class MetaQuorumDowningProvider : IDowningProvider
{
    private readonly ActorSystem _system;

    public MetaQuorumDowningProvider(ActorSystem system, AkkaCluster cluster)
    {
        _ = cluster;
        _system = system;
    }

    /// <summary>Nothing is taken over on removal: shards decide by terms and quorums.</summary>
    public TimeSpan DownRemovalMargin => TimeSpan.Zero;

    public Props DowningActorProps
    {
        get
        {
            var extension = NodeExtension.Get(_system);
            return Props.Create(() => new DowningActor(extension));
        }
    }
}
