namespace Cluster.Actors.Shards;

/// <summary>From a leader: these waiters are to try again, in this order. Without any: it has forgotten the node's waiters.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WaitersWoken(long[] Ids) : IShardMessage;

/// <summary>To a leader: these waiters will not try again.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WaitersLeft(long[] Ids) : IShardMessage;
