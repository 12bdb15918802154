using Cluster.Shards.Batches;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Admission;

/// <summary>
/// Decides whether a leader may evaluate a write now. A congested store, eviction or the <see cref="WriteCredit"/> can hold it. A held
/// write has not been evaluated, so it is only late, or is rejected definitely.
/// </summary>
internal sealed class WriteThrottle(ReplicaContext context, WriteCredit credit, long keepBytes)
{
    private readonly ShardStore _store = context.Store;

    /// <summary>C63.</summary>
    public bool AwaitsEviction { get; set; }

    public WriteCredit Credit => credit;

    /// <summary>The error for a batch that cannot be held any longer. Empty while writes are not held.</summary>
    public ReadOnlySpan<byte> Reason =>
        credit.IsResyncSlow ? ShardErrors.WritersThrottled
        : IsQuorumBehind ? ShardErrors.QuorumSlow
        : AwaitsEviction ? ShardErrors.EvictionBehind
        : !_store.IsCongested ? default
        : _store.Log.IsNearlyFull ? ShardErrors.LogFull
        : ShardErrors.PendingFull;

    /// <summary>
    /// For how long a batch may be held. Under a slow quorum its commit needs the rest of the timeout, or its outcome would be unknown.
    /// </summary>
    public long HoldMicrosMax => context.WriteTimeoutMicros
        - (IsQuorumBehind ? Math.Min(context.WriteTimeoutMicros / 2, (long)context.Settings.CommitLagMax.TotalMicroseconds * 5 / 4) : 0);

    private bool IsQuorumBehind => credit.IsQuorumSlow || !credit.CommitsInTime(_store.PendingBytes);

    private bool HasRoom => !(AwaitsEviction && context.Leadership.CanAppend) && !_store.IsCongested;

    /// <summary>An admitted batch passes only a limit that the cell shows, because its owner waits only then. It is charged too.</summary>
    public bool Holds(CommandBatch batch) =>
        batch.HasWrite && !MayWrite() && !(batch.Owner is { IsAdmitted: true } && HasRoom && double.IsFinite(credit.BytesPerSecond));

    public bool MayWrite() => !(AwaitsEviction && context.Leadership.CanAppend)
        && (_store.Log is not { Failure: null, Stall: null, Shortage: null } || credit.QuorumAdmits(_store.PendingBytes))
        && !_store.IsCongested && (!credit.IsResyncSlow || credit.ResyncAdmits(_store.Log.AppendedBytes, context.Clock.Now));

    /// <summary>Call it at the end of every turn.</summary>
    public void Measure(long now)
    {
        if (context.Leadership.IsLeading && credit.Measure(_store.Log.AppendedBytes, _store.PendingBytes, now))
            context.Mailbox.Post(Wake.Instance);
    }

    /// <summary>Call it with every tick. Returns true if a limit was lifted.</summary>
    public bool Update(TransferPace? slowestResync, long now)
    {
        var (quorumWasSlow, resyncWasSlow) = (credit.IsQuorumSlow, credit.IsResyncSlow);
        credit.Update(slowestResync, _store.Log.AppendedBytes, now);
        if (credit.IsQuorumSlow && !quorumWasSlow)
            context.Logger.Warning("writes are throttled to {Rate:F2} MB/s of log: records wait {LagSeconds:F1} s for a majority "
                + "(cluster.commit-lag-max). Commits wait for {Node}; check its disk and its network",
                credit.BytesPerSecond / 1e6, credit.LagMicros / 1e6, SlowVoter());
        if (credit.IsResyncSlow && !resyncWasSlow)
            context.Logger.Warning("writes are throttled to {Rate:F1} MB/s of log: the log grows by {GrowthRate:F1} MB/s, "
                + "but a replica resyncs at {ResyncRate:F1} MB/s. "
                + "The log that it needs would be released first (cluster.wal-keep-bytes {KeepBytes})",
                credit.BytesPerSecond / 1e6, credit.Rates.Log / 1e6, credit.Rates.Copy / 1e6, keepBytes);
        return Lifted(quorumWasSlow && !credit.IsQuorumSlow, "a slow quorum") | Lifted(resyncWasSlow && !credit.IsResyncSlow, "a resync");
    }

    private string SlowVoter() => ReplicaRegistry.CommitHolder(context.Core) is { } node ? context.NameOf(node) : "a voter";

    private bool Lifted(bool isLifted, string cause)
    {
        if (isLifted)
            context.Logger.Info("writes are no longer throttled for {Cause}; {Seconds:F1} s in total since the start",
                cause, credit.ThrottledMicros / 1e6);
        return isLifted;
    }
}
