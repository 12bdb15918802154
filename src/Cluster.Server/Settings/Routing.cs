namespace Cluster.Node.Resp;

/// <summary>How a node serves a key whose shard it does not lead.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum Routing
{
    Forward,
    Redirect,
}
