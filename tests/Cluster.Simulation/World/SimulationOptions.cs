using Cluster.PlantedBugs;
using Cluster.Shards.Status;
using Cluster.Simulation.Bugs;

namespace Cluster.Simulation.World;

internal enum Scenario : byte
{
    AllFaults,

    /// <summary>The leader crashes once, halfway through. It stays down until the faults stop.</summary>
    LeaderDies,

    /// <summary>Some parking heartbeats are lost, and nothing else fails.</summary>
    LostHeartbeats,

    /// <summary>Leadership is transferred again and again, and nothing fails. No command may get an error, and no write a retry.</summary>
    Transfers,

    /// <summary>Clients are always busy, and links lose many messages. Pipelines are often held and retried.</summary>
    LossyLinks,

    /// <summary>Only what the test does.</summary>
    Scripted,

    /// <summary>Clients are always busy, and leaders are lost one at a time. No command of a node that lives may get an error.</summary>
    Failovers,
}

/// <summary>The parameters of a run. A parameter that is null is drawn from the seed.</summary>
internal sealed record SimulationOptions
{
    public required ulong Seed { get; init; }

    public Scenario Scenario { get; init; }

    /// <summary>Takes the place of the random clients and faults. The recovery and its checks follow as always.</summary>
    public Action<SimulatedWorld>? Script { get; init; }

    public int? Replicas { get; init; }

    /// <summary>The logs of a node share their syncs. Null: in seven of eight seeds.</summary>
    public bool? SharesSyncs { get; init; }

    /// <summary>Data shards. The meta shard is not counted.</summary>
    public int? Shards { get; init; }

    /// <summary>Nodes beyond the replication factor.</summary>
    public int? Spares { get; init; }

    /// <summary>One or two of the spare nodes begin as readers. Null: in four of thirteen seeds with all faults.</summary>
    public bool? HasReaders { get; init; }

    /// <summary>Virtual time with faults.</summary>
    public long FaultMicros { get; init; } = 20_000_000;

    /// <summary>The mean time between two faults.</summary>
    public long? FaultIntervalMicros { get; init; }

    /// <summary>The run continues after the faults until clients have issued this many operations.</summary>
    public long OperationsMin { get; init; } = 200;

    /// <summary>The probability that the target of a leadership transfer is paused just before its election.</summary>
    public double LateTransfers { get; init; } = 0.08;

    public ReadMode? Reads { get; init; }

    /// <summary>A replica draws its election timeout at each start. Null: in five of nineteen seeds with all faults.</summary>
    public bool? HasUnequalTimeouts { get; init; }

    /// <summary>A suspended machine's monotonic clock stands still. Null: in six of twenty-three seeds with all faults.</summary>
    public bool? FreezesClocks { get; init; }

    /// <summary>
    /// The virtual time before which some nodes lack the rounds of the links, as the last release does. Null: with all faults, the whole
    /// run in four of twenty-nine seeds, and a part of it in six.
    /// </summary>
    public long? LevelRaisedAt { get; init; }

    /// <summary>Some clients use, flush and swap numbered databases.</summary>
    public bool? HasDatabases { get; init; }

    /// <summary>Many collections are hashes with expiring fields. Null: in a third of the seeds.</summary>
    public bool? ExpiresFields { get; init; }

    /// <summary>There is a `maxmemory` of a few keys, and a policy that evicts.</summary>
    public bool? Evicts { get; init; }

    /// <summary>That `maxmemory` and policy, in a run that does not draw them.</summary>
    public DataLimit Limit { get; init; } = DataLimit.None;

    public long? SegmentBytes { get; init; }

    /// <summary>The record bytes in a reply to a pull.</summary>
    public int? AnswerBytes { get; init; }

    /// <summary>Each command that reaches a checkpoint moves to a worker.</summary>
    public bool LeavesActorEarly { get; init; }

    /// <summary>Idle shards are parked.</summary>
    public bool? Parks { get; init; }

    /// <summary>Idle shards prove rests, as they do for an archive.</summary>
    public bool? Rests { get; init; }

    /// <summary>There is a meta shard, and its planner moves replicas.</summary>
    public bool? Places { get; init; }

    /// <summary>
    /// Shards are split and joined. Null: in every third seed with all faults. Such a run has no meta shard, eviction or unsafe recovery.
    /// </summary>
    public bool? Moves { get; init; }

    /// <summary>A list with pages is renamed while a move scans its shard. Null: in half of the runs with moves.</summary>
    public bool? Renames { get; init; }

    /// <summary>Slots of change feeds come and go. Such a run has moves.</summary>
    public bool HasFeeds { get; init; }

    /// <summary>An unsafe recovery continues with one node. The excluded nodes return later.</summary>
    public bool? Recovers { get; init; }

    /// <summary>Not in a run with an unsafe recovery, whose operator would have to repair the files first.</summary>
    public bool? DamagesFiles { get; init; }

    /// <summary>Nodes guard their space, and disks fill up. Null: in four of eleven seeds with all faults.</summary>
    public bool? FillsDisks { get; init; }

    /// <summary>Strings of a few words count as large, and so does every removed range.</summary>
    public bool? HasSmallPages { get; init; }

    /// <summary>How long the excluded nodes keep running as a cluster of their own.</summary>
    public long? ApartMicros { get; init; }

    /// <summary>Each data shard has a consumer with a replication slot.</summary>
    public bool? HasSlotHolders { get; init; }

    public PlantedBug CoreBug { get; init; }

    public SeamBug SeamBug { get; init; }

    /// <summary>Receives a line for each fault, log entry and client operation.</summary>
    public Action<string>? Trace { get; init; }

    /// <summary>The trace also has every message that a replica receives.</summary>
    public bool TracesMessages { get; init; }
}
