using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

/// <summary>The core's messages on their way between two nodes: the core's plain values, here with an identity of their own.</summary>
public sealed class PullMessage(in Pull pull) : ShardMessage
{
    public Pull Pull { get; } = pull;
}

/// <summary>The answer to a pull; <see cref="Bytes"/> are the encoded records that it announces, null if it carries none.</summary>
public sealed class PullAnswerMessage(in PullAnswer answer, RecordBytes? bytes) : ShardMessage
{
    public PullAnswer Answer { get; } = answer;

    public RecordBytes? Bytes { get; } = bytes;

    public override void Release() => Bytes?.Release();
}

public sealed class AckMessage(in Ack ack) : ShardMessage
{
    public Ack Ack { get; } = ack;
}

public sealed class VoteRequestMessage(in VoteRequest request) : ShardMessage
{
    public VoteRequest Request { get; } = request;
}

public sealed class VoteReplyMessage(in VoteReply reply) : ShardMessage
{
    public VoteReply Reply { get; } = reply;
}

public sealed class LeaderNoticeMessage(in LeaderNotice notice) : ShardMessage
{
    public LeaderNotice Notice { get; } = notice;
}

public sealed class TimeoutNowMessage(in TimeoutNow order) : ShardMessage
{
    public TimeoutNow Order { get; } = order;
}

/// <summary>
/// The committed configuration at <see cref="ConfigurationLsn"/> does not list the receiver. That holds for every incarnation up to
/// <see cref="LastIncarnation"/> under any leader, so the receiver may delete its data.
/// </summary>
public sealed class NotAMemberMessage(long configurationLsn, long lastIncarnation) : ShardMessage
{
    public long ConfigurationLsn { get; } = configurationLsn;

    public long LastIncarnation { get; } = lastIncarnation;
}

/// <summary>A replica's state, for operators and for the choice of a transfer's target. No quorum depends on it.</summary>
public sealed class ReplicaStatusMessage(ShardState state, long applied, long durable, long applyErrors, long divergences) : ShardMessage
{
    public ShardState State { get; } = state;

    /// <summary>As a leader it would reject writes.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>It would ignore a leadership transfer.</summary>
    public bool IsClockWrong { get; init; }

    public long Applied { get; } = applied;

    public long Durable { get; } = durable;

    public long ApplyErrors { get; } = applyErrors;

    public long Divergences { get; } = divergences;
}
