namespace Cluster.Replication;

/// <summary>Times are monotonic µs. The replicas of a shard may have different settings.</summary>
internal sealed record ReplicaSettings
{
    /// <summary>
    /// Every replica grants no vote for at least this long after it has heard a leader or started (R21). No release permits a shorter
    /// election timeout, so this holds whatever a voter's build and settings are, also if it restarts with others. Never lower it.
    /// </summary>
    internal const long PromiseMicros = 100_000;

    /// <summary>
    /// The minimum election timeout. A replica grants no vote for this long after hearing from a leader. A leader steps down after this
    /// long without a majority. A replica starts an election after a random 1 to 1.25 times this.
    /// </summary>
    public long ElectionTimeoutMicros { get; init; } = 1_000_000;

    /// <summary>The wait of R2.</summary>
    internal long StickyMicros => Math.Max(ElectionTimeoutMicros, PromiseMicros);

    /// <summary>Record bytes in one answer; at least one part of a record always fits.</summary>
    public int AnswerBytesMax { get; init; } = 64 * 1024;

    /// <summary>The size of a record's parts after the first. It is larger because each part costs a round trip.</summary>
    public int PartBytesMax => 4 * AnswerBytesMax;

    /// <summary>Record bytes that may be on their way to one member.</summary>
    internal long WindowBytesMax { get; init; } = 16 << 20;

    /// <summary>
    /// An unanswered pull is repeated after this time. With the window a reply may take two heartbeats, which is the longest round trip
    /// over which a leader keeps its majority.
    /// </summary>
    internal long PullTimeoutMicros => 2 * HeartbeatMicros + HeartbeatMicros / 2;

    /// <summary>How long the leader delays a reply that has only a new commit LSN. Under load, records carry it sooner.</summary>
    public long CommitNoticeMicros { get; init; } = 10_000;

    /// <summary>A leader whose disk is behind the commit LSN for this long transfers leadership (R6).</summary>
    public long FlushLagMicrosMax { get; init; } = 2_000_000;

    /// <summary>The same limit in bytes.</summary>
    public long FlushLagBytesMax { get; init; } = 256L << 20;

    /// <summary>How reads at the leader are proved (R7).</summary>
    public ReadMode Reads { get; init; } = ReadMode.Quorum;

    /// <summary>
    /// The permitted difference in clock speed, by which the lease is shorter than the voters' promise. Real clocks stay below 0.1 %. The
    /// rest covers suspended virtual machines whose clock catches up late.
    /// </summary>
    public int ClockDriftPercent { get; init; } = 10;

    /// <summary>The timeout of a leadership transfer. Clients wait meanwhile.</summary>
    public long TransferMicros { get; init; } = 1_000_000;

    /// <summary>Entries of the timeline in one `Diverged` answer. A replica that needs older ones finds them in its next pulls.</summary>
    public int TimelineEntriesMax { get; init; } = 1024;

    /// <summary>The longest poll, and the interval of leader notices to members that are not pulling.</summary>
    public long HeartbeatMicros => ElectionTimeoutMicros / 3;

    /// <summary>The length of the lease, from the send stamp that a majority has echoed (R7).</summary>
    public long LeaseMicros => PromiseMicros / 100 * (100 - ClockDriftPercent);

    /// <summary>A read that finds less than this left of the lease renews it.</summary>
    internal long RenewalMicros => LeaseMicros / 2;

    /// <summary>A read that has waited this long for the fastest voters asks all (R23).</summary>
    internal long ReadPatienceMicros => ElectionTimeoutMicros / 64;

    /// <summary>A new shard's first voter gets a head start, so that a new cluster's leaders are spread as they are placed.</summary>
    internal bool PrefersFirstVoter { get; init; }

    public ReplicaSettings Validated()
    {
        Invariant.Check(ElectionTimeoutMicros >= 1_000, "election timeout of at least 1 ms");
        Invariant.Check(AnswerBytesMax >= 1, "an answer holds at least a byte");
        Invariant.Check(TimelineEntriesMax >= 1, "a timeline answer holds at least an entry");
        Invariant.Check(CommitNoticeMicros >= 0 && FlushLagMicrosMax > 0 && FlushLagBytesMax > 0, "limits are positive");
        Invariant.Check(ClockDriftPercent is > 0 and < 100 && TransferMicros > 0,
            "the drift bound is a part of the promise, and a transfer takes time");
        return this;
    }
}
