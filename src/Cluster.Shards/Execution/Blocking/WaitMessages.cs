namespace Cluster.Shards.Execution.Blocking;

/// <summary>From a leader: these waiters are to try again, in this order. Without any: it has forgotten the node's waiters.</summary>
internal sealed record WaitersWoken(long[] Ids) : IShardMessage;

/// <summary>To a leader: these waiters will not try again.</summary>
internal sealed record WaitersLeft(long[] Ids) : IShardMessage;
