using Cluster.Shards.Status;

namespace Cluster.Shards.Replica;

/// <summary>The answer to a pull; <see cref="Bytes"/> are the encoded records that it announces, null if it carries none.</summary>
internal sealed class PullAnswerMessage(in PullAnswer answer, RecordBytes? bytes) : IShardMessage
{
    public PullAnswer Answer { get; } = answer;

    public RecordBytes? Bytes { get; } = bytes;

    /// <summary>Sending side: it no longer waits in the link. Any thread.</summary>
    internal bool HasLeft { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public void Release()
    {
        Bytes?.Release();
        HasLeft = true;
    }
}

/// <summary>
/// The committed configuration at <see cref="ConfigurationLsn"/> does not list the receiver. That holds for every incarnation up to
/// <see cref="LastIncarnation"/> under any leader, so the receiver may delete its data.
/// </summary>
internal sealed class NotAMemberMessage(long configurationLsn, long lastIncarnation) : IShardMessage
{
    public long ConfigurationLsn { get; } = configurationLsn;

    public long LastIncarnation { get; } = lastIncarnation;
}

/// <summary>A replica's state, for operators and for the choice of a transfer's target. No quorum depends on it.</summary>
internal sealed class ReplicaStatusMessage(ShardState state, long applied, long durable, long applyErrors, long divergences) : IShardMessage
{
    public ShardState State { get; } = state;

    /// <summary>As a leader it would reject writes.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>Less than half of the low watermark is free.</summary>
    internal bool LacksHeadroom { get; init; }

    /// <summary>It would ignore a leadership transfer.</summary>
    public bool IsClockWrong { get; init; }

    public long Applied { get; } = applied;

    public long Durable { get; } = durable;

    public long ApplyErrors { get; } = applyErrors;

    public long Divergences { get; } = divergences;
}
