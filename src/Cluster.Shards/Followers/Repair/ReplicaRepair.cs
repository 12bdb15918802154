using Cluster.Shards.Clocks;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Storage.Errors;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Shards.Followers.Repair;

/// <summary>
/// Repairs one replica's files from the other replicas, and theirs from it (docs/design/damage.md). It belongs to the host and needs no
/// leader, so it also works for a folder that does not open. It lasts until the store is closed or opened.
/// </summary>
internal sealed class ReplicaRepair
{
    private const long TendMicros = 200_000;

    /// <summary>A folder is kept for this long after another replica has asked for its bytes.</summary>
    private const long NeededMicros = 1_000_000;

    private readonly ShardServices _services;
    private readonly LocalShard _local;
    private readonly IShardMailbox _mailbox;
    private readonly FileRepair _files;
    private readonly RepairWork _work;
    private readonly RepairSource _source;
    private readonly RepairSchedule _schedule;

    /// <summary>A replica that does not open knows no configuration, so it also asks those that it hears from.</summary>
    private readonly List<Guid> _heard = [];

    private readonly bool _wasUnreadable;
    private string? _unexamined;
    private bool _isExamining;
    private Guid _leader;
    private long _tendAt;

    /// <param name="loss">Why the store did not open, or null if it is open.</param>
    public ReplicaRepair(
        ShardServices services, LocalShard local, IShardMailbox mailbox, IShardLogger logger, Func<IEnumerable<Guid>> replicas,
        Exception? loss)
    {
        (_services, _local, _mailbox) = (services, local, mailbox);
        _files = loss is null ? local.Store.Repair : local.ClosedFiles;
        _unexamined = (loss as WalCorruptException)?.Path ?? (loss as StorageFailedException)?.Path;
        _wasUnreadable = loss is StorageFailedException;
        _work = new RepairWork(services.Workers, local, mailbox, logger);
        _source = new RepairSource(_files, _work, Send);
        _schedule = new RepairSchedule(local.Damage, logger, (range, failures) => new RepairAttempt(
            range, failures, _files, [.. replicas().Concat(_heard).Except([services.NodeId])], _work, Send,
            services.Archiver is not { } archive ? null : (lacking, patience) =>
                Task.Run(() => archive.AnswerAsync(local.Shard, FileRepair.QueryFor(range), lacking, patience)).WaitAsync(patience)));
    }

    /// <summary>It needs every tick.</summary>
    public bool IsBusy => _local.Damage.Ranges.Count > 0 || !_schedule.IsIdle || _unexamined is not null;

    /// <summary>The folder that did not open has been changed as far as possible.</summary>
    public bool DeservesOpening => HasTriedAll && _files is ClosedFolderRepair { HasMended: true };

    /// <summary>The read error that has ended the opening did not recur, or lies in a file that cannot be examined.</summary>
    public bool FindsNoCause => _wasUnreadable && HasTriedAll && _local.Damage.Ranges.Count == 0;

    private long Now => new MonotonicClock(_services.Time).Now;

    private bool HasTriedAll => _unexamined is null && _schedule.HasTriedAll;

    /// <summary>Whether the folder that did not open is beyond repair, even with that leader's help, and of no use to others.</summary>
    public bool MayGiveUp(Guid leader, long now)
    {
        if (_leader != leader)
        {
            Hear(_leader = leader);
            _schedule.Restart();
        }

        return HasTriedAll && !DeservesOpening && !(now - _source.AskedAt < NeededMicros);
    }

    /// <summary>Sees every message of the host.</summary>
    public void Observe(object message)
    {
        switch (message)
        {
            // A diverged replica's committed values are not those of the shard.
            case ShardInbound { Message: RepairRequest request, From: var from } when _local.Divergence is null:
                Hear(from);
                _source.Receive(from, request.Query, Now);
                return;
            case ShardInbound { Message: RepairReply reply, From: var from }:
                _schedule.Receive(from, reply.Answer);
                break;
            case PeerUp:
                _schedule.Restart();
                break;
            case not (ShardTick or DamageChanged or RepairWork.Step):
                return;
        }

        if (IsBusy) Continue(Now);
    }

    public void Close() => _source.Close();

    private void Hear(Guid node)
    {
        if (_files is ClosedFolderRepair && !_heard.Contains(node)) _heard.Add(node);
    }

    private void Continue(long now)
    {
        if (_files is ClosedFolderRepair closed)
        {
            if (_unexamined is { } path && !_isExamining) _isExamining = _work.TryRun(() => closed.Examine(path), () => _unexamined = null);
            _schedule.Continue(Lsn.None, now);
            return;
        }

        _schedule.Continue(_local.Store.CommitLsn, now);
        if (now < _tendAt && IsBusy) return;
        _tendAt = now + TendMicros;
        if (_local.Store.TendDamage()) AskLeader(new RecordWanted());
        else if (_local.Store.RetainedDamage is { } through) AskLeader(new ReleaseWanted(through));
    }

    private void AskLeader(IRepairMessage message)
    {
        if (_services.Directory[_local.Shard].Leadership.Leader is not { } leader) return;
        if (leader == _services.NodeId) _mailbox.Post(new ShardInbound(leader, message));
        else if (leader != Guid.Empty) Send(leader, message);
    }

    private void Send(Guid to, IShardMessage message) => _services.Peers.Send(to, _local.Shard, message);
}
