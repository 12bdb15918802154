using Cluster.Commands.Collections;
using Cluster.Commands.Strings;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;

namespace Cluster.Simulation.World;

/// <summary>
/// The product's settings for one run, drawn from the seed. Sizes are tiny, so a few hundred commands fill segments, leave the log
/// buffer, cause merges and count as large.
/// </summary>
internal sealed class DrawnSettings
{
    public const long ElectionTimeoutMicros = 1_000_000;
    public const long HeartbeatMicros = ElectionTimeoutMicros / 3;
    public const int LargeBatchBytes = 1024;

    private static readonly long[] UnequalTimeouts = [ReplicaSettings.PromiseMicros, 300_000, ElectionTimeoutMicros, 1_400_000];

    private readonly SimulationRandom _random;
    private readonly EpochDomain _epochs = new();
    private readonly int _timelineEntriesMax;
    private readonly long _segmentBytes;
    private readonly bool _hasTightLimits;
    private readonly bool _mixesReads;
    private readonly bool _hasUnequalTimeouts;

    public DrawnSettings(SimulationOptions options, SimulationRandom random)
    {
        _random = random;
        bool isWild = options.Scenario == Scenario.AllFaults;
        SharesSyncs = options.SharesSyncs ?? options.Seed / 2 % 8 != 7;
        _mixesReads = isWild && options.Reads is null && options.Seed % 5 < 2;
        _hasUnequalTimeouts = options.HasUnequalTimeouts ?? (isWild && options.Seed % 19 < 5);
        FreezesClocks = options.FreezesClocks ?? (isWild && options.Seed % 23 < 6);
        LevelRaisedAt = options.LevelRaisedAt ?? (isWild ? (long)(options.Seed % 29) : -1) switch
        {
            >= 0 and < 4 => long.MaxValue,
            >= 4 and < 10 and var step => options.FaultMicros * (step - 3) / 7,
            _ => 0,
        };
        DamagesFiles = options.DamagesFiles ?? (isWild && options.Seed % 2 == 0);
        FillsDisks = options.FillsDisks ?? (isWild && options.Seed % 11 < 4);
        bool hasSmallPages = options.HasSmallPages ?? (isWild && options.Seed % 3 == 2);
        _timelineEntriesMax = random.Chance(0.3) ? 2 : 1024;
        _segmentBytes = options.SegmentBytes ?? random.Between(4, 16) << 10;
        _hasTightLimits = isWild && random.Chance(0.3);
        Parks = options.Parks ?? (isWild && random.Chance(0.5));
        WalKeepBytes = isWild && random.Chance(0.7) ? random.Between(2, 8) << 10 : 1 << 30;
        Shards = new ShardSettings
        {
            ElectionTimeout = TimeSpan.FromMicroseconds(ElectionTimeoutMicros),
            WriteTimeout = TimeSpan.FromMilliseconds(options.Scenario == Scenario.Failovers ? 15_000 : random.Between(1_500, 4_000)),
            Reads = options.Reads ?? (random.Chance(0.5) ? ReadMode.Lease : ReadMode.Quorum),
            // Rates differ by up to 4 %, so that leaves no margin.
            ClockDriftPercent = options.Seed % 2 == 0 ? 4 : 10,
            AnswerBytesMax = options.AnswerBytes ?? (random.Chance(0.7) ? 512 : 4096),
            LargeBatchBytes = LargeBatchBytes,
            StringPageBits = hasSmallPages ? 2 + (int)(options.Seed / 6 % 3) : StoredString.DefaultPageBits,
            RemovedAtOnceMax = hasSmallPages ? 0 : Trash.DefaultRemovedAtOnceMax,
            ActorStepsMax = (isWild && random.Chance(0.5)) || options.LeavesActorEarly ? 0 : new ShardSettings().ActorStepsMax,
            CommandTimeLimit = options.Seed % 4 < 2 || options.LeavesActorEarly ? TimeSpan.FromSeconds(6) : null,
            BacklogBytesMin = isWild && random.Chance(0.3) ? 256 : new ShardSettings().BacklogBytesMin,
            QueueBatchesMax = _hasTightLimits ? 8 : 1024,
            ForwardsInFlightMax = _hasTightLimits ? 3 : 256,
            ParkAfter = TimeSpan.FromMilliseconds(random.Between(30, 500)),
            BalanceLeadersAfter = TimeSpan.FromSeconds(random.Between(2, 10)),
            TimeRecordInterval = TimeSpan.FromSeconds(isWild && random.Chance(0.2) ? 1 : 0),
        };
        ArchivesRests = options.Rests ?? (isWild && options.Seed % 3 != 1);
        if (ArchivesRests)
            Shards = Shards with { TimeRecordInterval = TimeSpan.FromMilliseconds(300) };
        Limit = options.Limit;
        if (options.Evicts ?? (isWild && options.Seed % 7 is 1 or 5))
        {
            bool isVolatile = random.Chance(0.25);
            var policy = random.Pick(Array.FindAll(EvictionPolicy.All, one => one.Evicts && one.IsVolatile == isVolatile));
            Limit = new DataLimit(random.Between(2_500, isVolatile ? 16_000 : 8_000), policy);
        }

        Slots.Current = new SlotPolicy
        {
            Others = new ReplicationSlotLimits(random.Between(20, 200), 0, random.Chance(0.5) ? random.Between(2_000_000, 6_000_000) : 0),
            RecordMicros = random.Between(500_000, 5_000_000),
            GraceMicros = random.Between(500_000, 2_000_000),
        };
    }

    public ShardSettings Shards { get; }

    public DataLimit Limit { get; }

    public SlotPolicies Slots { get; } = new();

    public bool Parks { get; }

    public bool ArchivesRests { get; }

    public bool DamagesFiles { get; }

    public bool FillsDisks { get; }

    public bool FreezesClocks { get; }

    /// <inheritdoc cref="SimulationOptions.LevelRaisedAt"/>
    public long LevelRaisedAt { get; }

    public bool SharesSyncs { get; }

    public long WalKeepBytes { get; }

    /// <summary>For a script: by node, the election timeout from its next start on.</summary>
    public Dictionary<int, long> Timeouts { get; } = [];

    public ReplicaSettings Adjust(ReplicaSettings core, int node) => core with
    {
        ElectionTimeoutMicros = _hasUnequalTimeouts
            ? _random.Pick(UnequalTimeouts)
            : Timeouts.GetValueOrDefault(node, core.ElectionTimeoutMicros),
        TimelineEntriesMax = _timelineEntriesMax,
        Reads = !_mixesReads ? core.Reads : _random.Chance(0.5) ? ReadMode.Lease : ReadMode.Quorum,
    };

    public ShardStoreOptions Adjust(ShardStoreOptions store) => store with
    {
        Log = store.Log with
        {
            SegmentBytes = _segmentBytes,
            BufferBytes = 64 << 10,
            UnflushedBytesMax = _hasTightLimits ? 2 << 10 : store.Log.UnflushedBytesMax,
        },
        PendingOperationsMax = _hasTightLimits ? 24 : store.PendingOperationsMax,
        Merge = new MergeOptions { Ratio = 0.2, MinBytes = 2 << 10, FileBytes = 64 << 10 },
        Hasher = new SipKeyHasher(_random.Next(), _random.Next()),
        Epochs = _epochs,
    };
}
