using Cluster.Shards.Status;

namespace Cluster.Server.Sqlite;

/// <summary>Keeps SQLite from committing what the shard would refuse (docs/design/page-log.md#refused-writes). Thread-safe.</summary>
internal sealed class CommitGate(Func<ShardCell> findShard)
{
    /// <summary>The calls of a discarded writer file are made again, and must not cost the next one.</summary>
    private const int MemoryMillis = 10_000;

    private volatile Remembered? _last;

    /// <summary>Why no write may commit now. Null if it may.</summary>
    public string? Refusal =>
        WriteRefusal.Of(findShard()) ?? (_last is { } last && Environment.TickCount64 < last.Until ? last.Cause : null);

    /// <summary>The shard does not hold the writer's syncs then, so a write must wait before SQLite runs it.</summary>
    public bool IsThrottled => findShard() is { State: ShardState.Leading } shard && double.IsFinite(shard.Resyncs.WritersLimit);

    /// <summary>The shard has refused a sync. Only its leader knows when that ends.</summary>
    public void Remember(string cause)
    {
        if (WriteRefusal.Of(findShard()) is null) _last = new(cause, Environment.TickCount64 + MemoryMillis);
    }

    private sealed record Remembered(string Cause, long Until);
}
