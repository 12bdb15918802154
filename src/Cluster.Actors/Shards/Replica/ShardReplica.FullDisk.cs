using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

// A leader with a full disk refuses writes, so it hands over to a voter with room. Without such a voter it goes on and serves reads.
// Elections ignore the disk: the full replica may be the only one whose log can win. It then hands over in the same way.
internal sealed partial class ShardReplica
{
    /// <summary>After a hand-over that failed: readers have waited for it.</summary>
    private const long FullDiskRetryMicros = 2_000_000;

    private void WatchDisk(long now)
    {
        bool isFull = _store.Log.Shortage is not null;
        if (isFull == _cell.IsDiskFull) return;
        _cell.IsDiskFull = isFull;
        _placementDueAt = now;
        // A parked replica sends no status.
        GoOn(now);
        _registry.Publish(_cell, _core, ToldState(), now);
    }

    /// <summary>True if a hand-over is under way or is the next thing to do.</summary>
    private bool TryLeaveFullDisk(long now)
    {
        if (!_cell.IsDiskFull) return false;
        _placementDueAt = now + PlacementRetryMicros;
        if (_handsBack || _core.IsTransferring) return true;
        if (!_core.Configuration.Voters.Any(voter => CanRelieve(voter.Node))) return false;
        GoOn(now);
        if (NextLeader(now, CanRelieve) is not { } next)
        {
            if (now - _ledSince < PlacementRetryMicros) _placementDueAt = now + HandOnRetryMicros;
            return false;
        }

        if (!_services.Transfers.HandOvers.TryEnter())
        {
            _placementDueAt = now + HandOnRetryMicros;
            return true;
        }

        _handsBack = true;
        _journal.Info($"hands over to {next}, because the disk here is full or cannot be written");
        if (BeginTransfer(next, TransferReason.Requested, now) != TransferVerdict.Started) EndHandBack();
        return true;
    }

    /// <summary>A voter outside the placement would hand leadership straight back.</summary>
    private bool CanRelieve(Guid voter) =>
        voter != _services.NodeId && !_registry.IsDiskFull(voter) && (_placement.IsEmpty || _placement.Contains(voter));

    /// <summary>That voter would refuse the writes that this leader accepts.</summary>
    private bool HasLessRoom(Guid voter) => _registry.IsDiskFull(voter) && !_cell.IsDiskFull;
}
