namespace Cluster.Actors;

/// <summary>Notifications from a node's actors to the hosting process. They run on actor threads and must not block.</summary>
internal interface INodeHost
{
    /// <summary>The node cannot run, for example because its id or name is in use. The host prints the line and exits.</summary>
    void Refused(string line);

    /// <summary>What the node is waiting for before it has a cluster; empty once the wait is over. Called only on change.</summary>
    void Waiting(string text);

    /// <summary>The first topology of this ActorSystem is known and the shards have been started.</summary>
    void Started(TopologyContent topology);

    /// <summary>This ActorSystem is not in the right Akka cluster. The host must replace it and keep the storage.</summary>
    void RebuildNeeded(string reason);
}
