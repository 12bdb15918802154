namespace Cluster.Shards.Contracts;

// Messages from a shard to itself. They never leave the process.

/// <summary>Batches wait in the queue.</summary>
internal sealed class Wake : IShardEvent
{
    public static readonly Wake Instance = new();
}

/// <summary>The ticker's turn.</summary>
internal sealed class ShardTick : IShardEvent
{
    public static readonly ShardTick Instance = new();
}

/// <summary>A late tick, queued again after the messages that arrived meanwhile.</summary>
internal sealed class LateTick : IShardEvent
{
    public static readonly LateTick Instance = new();
}

/// <summary>More of the log is durable.</summary>
internal sealed class FlushMoved : IShardEvent
{
    public static readonly FlushMoved Instance = new();
}

/// <summary>A merge has new value locations for the key directory, which only the shard may change.</summary>
internal sealed class StoreWork : IShardEvent
{
    public static readonly StoreWork Instance = new();
}

/// <summary>Ends the turn of the forwarded batches that were in the mailbox.</summary>
internal sealed class EndBurst : IShardEvent
{
    public static readonly EndBurst Instance = new();
}

/// <summary>Continues to assemble a large record.</summary>
internal sealed class JoinOn : IShardEvent
{
    public static readonly JoinOn Instance = new();
}

/// <summary>A tick waited this long in the mailbox.</summary>
internal sealed record HeldUp(long Micros);

/// <summary>A planned stop. A leader resigns, so that the others need not wait for a timeout.</summary>
internal sealed record Resign;

internal sealed record FlushFailed(Exception Cause) : IShardEvent;

/// <summary>The disk is full. A null cause means that it has room again.</summary>
internal sealed record FlushStalled(Exception? Cause) : IShardEvent;

internal sealed record StateSaved(ReplicaState State, Exception? Error) : IShardEvent;

internal sealed record TruncationFinished(Exception? Error) : IShardEvent;

internal sealed record DivergenceMarked(Exception? Error) : IShardEvent;
