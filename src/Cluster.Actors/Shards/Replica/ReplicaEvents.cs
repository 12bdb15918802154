namespace Cluster.Actors.Shards;

// Messages of a shard's actor to itself. Never leave the process. One that comes too late for a stopped actor is no news.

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

/// <summary>A tick that came late, once more behind all that has gathered meanwhile.</summary>
internal sealed class LateTick : IShardEvent
{
    public static readonly LateTick Instance = new();
}

/// <summary>The log is durable further on.</summary>
internal sealed class FlushMoved : IShardEvent
{
    public static readonly FlushMoved Instance = new();
}

/// <summary>A merge has places of values for the directory, which only the shard's actor changes.</summary>
internal sealed class StoreWork : IShardEvent
{
    public static readonly StoreWork Instance = new();
}

/// <summary>Forwarded batches were appended: tell the core and wake the writer, once for all that were in the mailbox.</summary>
internal sealed class EndBurst : IShardEvent
{
    public static readonly EndBurst Instance = new();
}

/// <summary>More of a large record is to be put together.</summary>
internal sealed class JoinOn : IShardEvent
{
    public static readonly JoinOn Instance = new();
}

/// <summary>A tick waited this long in the mailbox.</summary>
internal sealed record HeldUp(long Micros);

/// <summary>A planned stop. A leader resigns, so that the others need not wait for a timeout.</summary>
internal sealed record Resign;

internal sealed record FlushFailed(Exception Cause) : IShardEvent;

/// <summary>The disk is full, or (null) no longer.</summary>
internal sealed record FlushStalled(Exception? Cause) : IShardEvent;

internal sealed record StateSaved(Core.ReplicaState State, Exception? Error) : IShardEvent;

internal sealed record CutFinished(Exception? Error) : IShardEvent;

internal sealed record DivergenceMarked(Exception? Error) : IShardEvent;
