using Cluster.Replication;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>Commits, reads, timeouts, clocks and the placement of replicas.</summary>
internal static class ReplicationSection
{
    public static readonly SettingGroup Top = new();

    public static readonly Setting<WritePolicy> CommitPolicy = Top.Add("commit-policy", "quorum", Stored, Policy, """
    When a write is acknowledged (docs/guarantees.md). CLUSTER POLICY overrides it for one connection.
      quorum    = durable on a majority of the shard's voters
      all       = durable on every voter
      regions N = durable on a majority, and in N regions
      ack-n N   = durable on the leader and on N other voters
      local     = durable on the leader
    With ack-n and local, a failover can lose an acknowledged write.
    """);

    public static readonly Setting<ReadMode> Reads = Top.Add(
        "reads", "quorum", Stored, Choice(("quorum", ReadMode.Quorum), ("lease", ReadMode.Lease), ("auto", ReadMode.Quorum)), """
    How a leader confirms its leadership before it replies to a read.
    quorum = it asks a majority of the voters. This depends on no clock.
    lease = it relies on the voters not to elect another leader within 100 ms of their last contact. This saves a round trip.
    Clock rates must differ by at most clock-drift-percent. The system needs a clock that runs through suspend.
    A paused machine whose clock stands still can serve stale reads for up to 100 ms after it resumes.
    The failover after a crash takes up to 100 ms longer.
    auto = quorum.
    """);

    public static readonly Setting<int> ClockDriftPercent = Top.Add("clock-drift-percent", "10", Stored, Integer(1, 50), """
    For reads = lease: the largest difference between the clock rates of two nodes. The lease is this much shorter than 100 ms.
    1 to 50. Unit: percent.
    """);

    public static readonly Setting<TimeSpan> MaxStaleness = Top.Add("max-staleness", "0s", OfNode, Duration("0s", "1h"), """
    How far a replica may lag and still serve READONLY reads. Past it, reads get -TRYAGAIN with the leader and the lag.
    A replica of an idle shard hears from its leader a few times a second. A partitioned leader steps down within election-timeout.
    CLUSTER MAXSTALENESS overrides it for one connection. 0 = no limit. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> WriteTimeout = Top.Add("write-timeout", "5s", Stored, Duration("100ms", "10m"), """
    A command fails after this time: with -UNKNOWN if it may have been written, otherwise with a definite error.
    For a value of 1 MiB or more, the time starts when its bytes have reached the replicas.
    It starts again while the command waits for a slow link to its leader, and whenever its commit comes closer.
    Must be longer than election-timeout, so that commands survive a failover. Unit: duration.
    """);

    public static readonly Setting<TimeSpan?> CommandTimeLimit = Top.Add(
        "command-time-limit", "60s", Stored, OrAuto(Duration("100ms", "1h")), """
    A command, transaction or script is stopped without effects after it has run for this long. If its keys change, it runs again
    alone: other commands wait, and get -TRYAGAIN after write-timeout. auto = four fifths of write-timeout. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> ElectionTimeout = Top.Add("election-timeout", "750ms", Stored, Duration("100ms", "60s"), """
    A replica starts an election after 1 to 1.25 times this time without contact to a leader. If the leader's process ends, nobody waits
    that long (see reads). A shorter timeout speeds up other failovers, but causes needless elections on a busy machine.
    Use the same on all nodes. 100ms to 60s. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> MaxClockSkew = Top.Add("max-clock-skew", "500ms", Stored, Duration("10ms", "1m"), """
    How far two wall clocks may differ and still agree. A node that disagrees with a majority logs an error and transfers its leaderships. A
    larger step of a majority's clocks is a leap, and changes no time to live (docs/design/time.md).
    This is also the precision of expiry, and of the order of timestamps across clients. 10ms to 1m. Unit: duration.
    """);

    public static readonly Setting<bool> TrustClock = Top.Add("trust-clock", "off", OfNode, Switch, """
    After a reboot, a node leads no shard until it gets the time from a peer or a majority of the wall clocks agrees.
    on = without either, it uses its own wall clock. Check that clock first: if it is ahead, keys expire early.
    """);

    public static readonly Setting<TimeSpan> DownAfter = Top.Add("down-after", "5s", Stored, Duration("1s", "1h"), """
    An unreachable node counts as down after this time. From then on the leader of the meta shard removes it from the Akka cluster if it
    holds up a join or a leave. That leader waits while it has a cut link itself.
    Replication does not depend on it. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> ReplaceAfter = Top.Add(
        "replace-after", "10m", Stored, Duration("0s", "365d", BareDurations.IsBelowSecond), """
    When a node has been unreachable for this long, its replicas are re-created on other nodes. The delay exists because a restart costs
    less than a resync. CLUSTER REPLACE does it at once. 0 = only by that command. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> KeepRetiredShards = Top.Add(
        "keep-retired-shards", "10m", Stored, Duration("0s", "365d", BareDurations.IsBelowSecond), """
    After `cluster reshard`, the old shards stay this long to answer late retries, and then until change feeds and the archive have read
    them. Meanwhile they keep their disk space and memory. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> DiskCheckInterval = Top.Add("disk-check-interval", "1s", Stored, Duration("0s", "10m"), """
    How often the node syncs one block, to find a disk that hangs while nothing else is written. If that takes 3 s or fails, it raises an
    alarm and hands over its shards. 0s = never. Unit: duration.
    """);

    public static readonly Setting<int> MovesPerNode = Top.Add("moves-per-node", "8", Stored, Integer(1, 1024), """
    The most replicas that move to or from one node at a time, when nodes join, drain or are replaced. 1 to 1024.
    """);

    public static readonly Setting<TimeSpan> BalanceLeadersAfter = Top.Add("balance-leaders-after", "60s", Stored, Duration("0s", "1d"), """
    Elections can leave the leaders unevenly spread. After this time a leader transfers its shard to the node that the placement prefers.
    Clients see no error. This also undoes CLUSTER TRANSFER. 0 = never. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> CommitLagMax = Top.Add("commit-lag-max", "2s", Stored, Duration("0s", "10m"), """
    A leader admits only as many bytes as it commits in a third of this time. Other writes are delayed or rejected instead of ending with
    -UNKNOWN. That remains possible for a single record whose commit takes much longer than this.
    A slow replica outside the majority causes no throttling.
    Must be shorter than write-timeout. 0 = never. Unit: duration.
    """);

    public static readonly Setting<long> CopyBytesPerSecond = Top.Add("copy-bytes-per-second", "0", OfNode, Size(0, 1L << 40), """
    The total rate of the snapshots that this node sends to replicas. Replication of new writes comes on top.
    0 = unlimited while clients are idle; otherwise 40 MiB/s, or more if the log grows faster.
    If a snapshot is slower than the growth of its shard's log, that shard's writers are throttled. Unit: bytes per second.
    """);
}
