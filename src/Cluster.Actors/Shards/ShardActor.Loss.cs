namespace Cluster.Actors.Shards;

// A replica whose folder is missing or damaged. Today's voters are written in the log that cannot be read, so it may be the only copy.
// Invariant: neither its folder nor its incarnation changes until a leader on another node proves that the shard lives on.
public sealed partial class ShardActor
{
    private const long TellLossMicros = 1_000_000;

    /// <summary>Why the data cannot be opened, while no leader has been heard.</summary>
    private Exception? _lost;

    private long _tellLossAt;

    private void AwaitLeader(Exception loss)
    {
        _lost = loss;
        _journal.Error(loss, "cannot go on: its data is missing or damaged. If another node leads the shard, this replica gets a new copy. "
            + $"Otherwise stop the node and bring the folder back, or check it with {_local.Options.Command("verify")}");
        _cell.State = ShardState.Fenced;
        _ticks!.DueAt = 0;
        _mailbox.Post(Wake.Instance);
    }

    /// <summary>A leader contacts only its members. One that has removed this replica meanwhile says so when it is addressed.</summary>
    private void TellLoss(long now)
    {
        if (now < _tellLossAt) return;
        _tellLossAt = now + TellLossMicros;
        foreach (var node in _placement)
            if (node != _services.NodeId) _services.Peers.Send(node, _local.Shard, new ReplicaStatusMessage(ShardState.Fenced, 0, 0, 0, 0));
    }

    private void ReturnEmpty(Exception loss)
    {
        (_gaveUp, _lost) = (true, null);
        _journal.Error(loss, "its data is lost or damaged: this replica comes back empty and under a new incarnation, "
            + "with a copy from the shard's leader");
        Plan(new Reopening.GiveUp(_journal));
    }

    private void VacateLost(NotAMemberMessage removed)
    {
        // An incarnation that was issued after that configuration makes the message an outdated one.
        if (Math.Abs(_local.LoadState().Incarnation) > removed.LastIncarnation) return;
        _lost = null;
        _journal.Info($"is no replica any more by the configuration of LSN {removed.ConfigurationLsn}: what is left of it here is deleted");
        Plan(new Reopening.Vacate(_journal));
    }
}
