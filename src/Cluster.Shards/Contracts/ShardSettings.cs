using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Strings;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Contracts;

/// <summary>Settings of all shards of a node. Every default is the one of hocon/reference.conf.</summary>
internal sealed record ShardSettings
{
    /// <summary>After this long without progress a command gets `-UNKNOWN` if it may have been appended, else a definite error.</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A long command is stopped after this time. Null stands for four fifths of <see cref="WriteTimeout"/>.</summary>
    internal TimeSpan? CommandTimeLimit { get; init; }

    /// <summary>A replica that hears no leader for this long, times a random factor of 1 to 1.25, starts an election.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(750);

    /// <summary>What <see cref="Cluster.Replication.CommitPolicy.Default"/> means on this node; itself never Default.</summary>
    public WritePolicy CommitPolicy { get; init; } = WritePolicy.Quorum;

    /// <summary>How a leader proves its leadership for a read. A lease needs a suitable <see cref="ShardServices.Time"/>.</summary>
    public ReadMode Reads { get; init; } = ReadMode.Quorum;

    /// <summary>By how much the clocks of two nodes may differ in speed, in percent: for the lease.</summary>
    public int ClockDriftPercent { get; init; } = 10;

    /// <summary>Batches that wait in front of one shard.</summary>
    public int QueueBatchesMax { get; init; } = 16 * 1024;

    /// <summary>Argument bytes that wait in front of one shard.</summary>
    public long QueueBytesMax { get; init; } = 128L << 20;

    /// <summary>Forwarded batches of one shard that wait for the leader's answer.</summary>
    public int ForwardsInFlightMax { get; init; } = 256;

    /// <summary>Record bytes in one message to a replica; a larger record goes in parts of this size.</summary>
    public int AnswerBytesMax { get; init; } = 256 << 10;

    /// <summary>A shard that is idle for this long is parked.</summary>
    public TimeSpan ParkAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>An elected leader transfers leadership to the placement's preferred leader after this time. Zero disables that.</summary>
    public TimeSpan BalanceLeadersAfter { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>An idle shard proves at this interval that its archive is complete. Zero disables that.</summary>
    public TimeSpan TimeRecordInterval { get; init; }

    /// <summary>The node archives the shards that it leads.</summary>
    internal bool IsArchived { get; init; }

    /// <summary>The next time record ends a segment of this age. With zero, segments end only by size.</summary>
    public TimeSpan SegmentAgeMax { get; init; }

    /// <summary>The minimum write rate while a resync throttles writes.</summary>
    public long ThrottledWritersBytesPerSecond { get; init; } = 2L << 20;

    /// <summary>A leader admits only writes that it can commit well within this time. Zero disables that.</summary>
    public TimeSpan CommitLagMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Fewer uncommitted bytes never hold a write.</summary>
    internal long BacklogBytesMin { get; init; } = 256L << 10;

    /// <summary>The arguments of a batch of this size are sent ahead. Less fits into a few replies to a pull.</summary>
    internal int LargeBatchBytes { get; init; } = 1 << 20;

    /// <summary>If the arguments of a large batch make no progress for this long, it is submitted like any other.</summary>
    internal long LargeBatchStallMicros { get; init; } = 1_000_000;

    /// <summary>A command that needs more steps of about 100 ns starts again on a worker, so that the actor stays responsive.</summary>
    internal long ActorStepsMax { get; init; } = 200_000;

    /// <inheritdoc cref="Keyspace.StringPageBits"/>
    internal int StringPageBits { get; init; } = StoredString.DefaultPageBits;

    /// <inheritdoc cref="Keyspace.RemovedAtOnceMax"/>
    internal int RemovedAtOnceMax { get; init; } = Trash.DefaultRemovedAtOnceMax;

    /// <summary>Interval of the node's one shard tick.</summary>
    public TimeSpan TickInterval { get; init; } = TimeSpan.FromMilliseconds(20);
}
