using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

// Writers are slowed while a new copy of a replica cannot outrun the log (WriterBrake), and while the quorum cannot follow it (QuorumBrake).
internal sealed partial class ShardReplica
{
    private readonly WriterBrake _brake;
    private readonly QuorumBrake _quorum;

    private ReadOnlySpan<byte> WhyHeld =>
        _brake.IsOn ? ShardErrors.WritersSlowed
        : _quorum.IsOn ? ShardErrors.QuorumSlow
        : !_store.IsCongested ? ShardErrors.ReadersBusy
        : _store.Log.IsNearlyFull ? ShardErrors.LogFull
        : ShardErrors.PendingFull;

    private bool IsBraking => _brake.IsOn || _quorum.IsOn;

    private bool MayWrite()
    {
        if (_store.IsCongested) return false;
        if (!IsBraking) return true;
        long now = _clock.Now;
        return _brake.MayWrite(_store.Log.AppendedBytes, now) && _quorum.MayWrite(_store.Log.AppendedBytes, now);
    }

    /// <summary>B3: not evaluated, so nothing of it has happened. Nothing behind it in its lane overtakes it.</summary>
    private void HoldBack(CommandBatch batch) => TryHold(batch);

    private void BrakeForQuorum(long now)
    {
        if (!_leading || !_quorum.Update(_store.LastLsn.Value, _store.CommitLsn.Value, _store.Log.AppendedBytes, now)) return;
        if (_quorum.IsOn)
        {
            _journal.Warning($"writers are slowed to {_quorum.BytesPerSecond / 1e6:F2} MB/s of log: the oldest of their records has waited for a majority for {_quorum.LagMicros / 1e6:F1} s (cluster.commit-lag-max); {ReplicaRegistry.CommitHolder(_core)} holds the commit point, look at its disk and at the way to it");
            return;
        }

        _journal.Info($"writers are free again: a majority of the replicas follows them; slowed for {_quorum.SlowedMicros / 1e6:F1} s in all since the start");
        if (CanEvaluate && _held.Count > 0) ResumeHeld();
        FlushBurst(now);
    }

    private void Brake(long now)
    {
        BrakeForQuorum(now);
        if (!_brake.Update(CanEvaluate ? _source.PaceAt(now) : null, _store.Log.AppendedBytes, now)) return;
        if (_brake.IsOn)
        {
            _journal.Warning($"writers are slowed to {_brake.BytesPerSecond / 1e6:F1} MB/s of log: the log grows by {_brake.GrowthBytesPerSecond / 1e6:F1} MB/s, a replica's new copy leaves with {_brake.TransferBytesPerSecond / 1e6:F1} MB/s, and would end behind a log that is released already (cluster.wal-keep-bytes {_local.Options.WalKeepBytes})");
            return;
        }

        _journal.Info($"writers are free again: they were slowed for a replica's new copy, {_brake.SlowedMicros / 1_000_000.0:F1} s in all since the start");
        if (CanEvaluate && _held.Count > 0) ResumeHeld();
        FlushBurst(now);
    }
}
