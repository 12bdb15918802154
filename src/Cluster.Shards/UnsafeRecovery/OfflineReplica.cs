using Cluster.Archive.Moves;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;
using Cluster.Storage.Store;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>
/// A stopped node's replica, opened for an unsafe recovery. Opening it recovers the log as a normal start does. Blocks on I/O.
/// </summary>
internal sealed class OfflineReplica : ILogListener, IDisposable
{
    private readonly NodeStateFile _node;
    private readonly int _shard;
    private readonly ShardStore _store;
    private readonly SemaphoreSlim _written = new(0);
    private bool _closed;

    private OfflineReplica(NodeStateFile node, int shard, string folder, StorageEnvironment environment, bool create)
    {
        _node = node;
        _shard = shard;
        _store = ShardStore.Open(new ShardStoreOptions
        {
            Log = new ShardLogOptions
            {
                Folder = folder,
                Shard = shard,
                ClusterId = node.ClusterId ?? throw new InvalidOperationException("the node has no cluster"),
                Environment = environment,
                Listener = this,
                CreateIfMissing = create,
                NodeState = node,
            },
            Merge = new MergeOptions { Enabled = false },
        });
    }

    /// <summary>
    /// Returns null if the replica is unusable: it was never created, its folder is missing, or it diverged from the leader.
    /// </summary>
    public static OfflineReplica? Open(NodeStateFile node, int shard, string folder, StorageEnvironment environment) =>
        node.Find(shard) is null || !environment.Files.FolderExists(folder) || DivergenceMark.Read(environment.Files, folder) is not null
            ? null
            : new OfflineReplica(node, shard, folder, environment, create: false);

    /// <summary>Creates an empty replica of a shard that no survivor has. A diverged local replica is set aside.</summary>
    public static OfflineReplica Begin(NodeStateFile node, int shard, string folder, StorageEnvironment environment)
    {
        if (environment.Files.FolderExists(folder) && DivergenceMark.Read(environment.Files, folder) is not null)
            SnapshotInstall.SetAside(environment, folder);
        return new OfflineReplica(node, shard, folder, environment, create: true);
    }

    public HeldShard Report(IReadOnlyList<Guid> firstVoters)
    {
        var state = State;
        var configuration = Newest(firstVoters);
        bool counts = !_store.Recovery.MayHaveLostAcknowledged
            && configuration.TryFind(_node.NodeId, out var member) && member.Incarnation == state.Incarnation;
        return new HeldShard(
            _shard, _store.LastTerm.Value, _store.LastLsn.Value, _store.CommitLsn.Value, _store.Recovery.LastTimestamp, counts,
            [.. configuration.Voters.Select(voter => voter.Node)])
        {
            Phase = MoveMark.PhaseOf(_store.Find(MoveMark.Key)),
        };
    }

    /// <summary>
    /// Durably makes this replica the only voter. A crash leaves it unchanged, or with a higher term and an incarnation that no
    /// configuration names. The step must then be repeated before the node runs (<see cref="BootstrapState.Recovering"/>).
    /// </summary>
    public void BecomeSoleVoter(IReadOnlyList<Guid> firstVoters, long now) =>
        BecomeSoleVoter(firstVoters, now, content: null, open: static _ => null);

    /// <summary>Whether it has only a part of a move's copy, in a shard that must have all.</summary>
    internal bool IsPartial(TopologyContent content) => MoveRecovery.IsEmptied(content, _shard, StoredMark.Of(_store).Phase);

    /// <param name="content">The outcome of the recovery, with which the replica's part in a move must agree.</param>
    /// <param name="open">Opens this node's replica of a parent. That must have had its own step, unless it is gone.</param>
    internal void BecomeSoleVoter(IReadOnlyList<Guid> firstVoters, long now, TopologyContent? content, Func<int, OfflineReplica?> open)
    {
        var newest = Newest(firstVoters);
        if (!SoleVoter.Is(_node.NodeId, State, newest))
        {
            var sole = SoleVoter.Of(_node.NodeId, State, _store.LastTerm, newest);
            Wait(done => _node.Save(_shard, new ShardReplicaState(sole.State.Term, sole.State.Vote, sole.State.Incarnation), done));
            var payload = new byte[ConfigurationCodec.Size(sole.Configuration)];
            ConfigurationCodec.Write(sole.Configuration, payload);
            _store.AppendConfiguration(sole.State.Term, Math.Max(now, _store.Recovery.LastTimestamp + 1), payload);
        }

        if (content is not null) SettleMove(content, open);

        // Accept any earlier loss: no leader is left to assign a new incarnation.
        if (_store.Recovery.MayHaveLostAcknowledged) Wait(_store.Log.ClearDoubt);
        Close();
    }

    public void Dispose()
    {
        if (!_closed) Close();
        _store.Dispose();
        _written.Dispose();
    }

    void ILogListener.Flushed(Lsn through) => _written.Release();

    void ILogListener.FlushFailed(Exception cause) => _written.Release();

    void ILogListener.FlushStalled(Exception cause) => _written.Release();

    private ReplicaState State =>
        _node.Find(_shard) is { } saved ? new ReplicaState(saved.Term, saved.VotedFor, saved.Incarnation) : default;

    /// <param name="firstVoters">The topology has none for a shard that is gone.</param>
    private Configuration Newest(IReadOnlyList<Guid> firstVoters) => _store.LastConfiguration is { } record
        ? ConfigurationCodec.Read(record.Lsn, record.Payload.Span)
        : new Configuration(Lsn.None, [.. firstVoters.DefaultIfEmpty().Select(voter => new Member(voter, 1))], []);

    /// <summary>A crash leaves the old mark, so the step is repeated.</summary>
    private void SettleMove(TopologyContent content, Func<int, OfflineReplica?> open)
    {
        var mark = StoredMark.Of(_store);
        if (MoveRecovery.MarkFor(content, _shard, mark, lsn: 0) is not { } next) return;
        Commit(AppendResult.At(_store.LastLsn));
        if (IsPartial(content)) next = next with { Horizon = Fill(content, open) };
        if (IsPartial(content) || content.Map[_shard].LeftIn > 0) next = next with { Sequence = _store.LastLsn.Next.Value };
        Commit(_store.AppendPut(_store.LastTerm, _store.Log.LastTimestamp, session: default, MoveMark.Key, next.ToValue()));
    }

    /// <summary>Returns the horizon of the parents' sessions.</summary>
    private long Fill(TopologyContent content, Func<int, OfflineReplica?> open)
    {
        var (copy, horizon) = (new OfflineCopy(content, _store, Commit), 0L);
        copy.Wipe();

        // Also those that have none of its keys, because they may have its functions.
        foreach (int shard in content.Map.During(content.Map[_shard].BornIn).Parents)
        {
            using var parent = open(shard);
            if (parent is null || parent.IsPartial(content)) continue;
            parent.CommitThroughPause(isAlone: content.PlacementOf(shard).All(node => node == _node.NodeId));
            copy.Add(parent._store);
            horizon = Math.Max(horizon, Math.Max(parent._store.Sessions.NewestBirth(), StoredMark.Of(parent._store).Horizon));
        }

        return horizon;
    }

    /// <summary>The stored commit may lag. A seal proves that the pause before it is committed, and no key changes after that.</summary>
    private void CommitThroughPause(bool isAlone)
    {
        if (isAlone) _store.AdvanceCommit(_store.LastLsn);
        if (StoredMark.Of(_store).Phase != MovePhase.Sealed) return;
        for (var at = _store.CommitLsn; _store.Log.ReadFromDisk(at, 1 << 20, out var read) == LogReadOutcome.Records;)
        {
            using var slice = read!;
            var records = new byte[slice.Length];
            slice.CopyTo(records);
            for (var rest = records.AsSpan(); RecordView.TryParse(rest, out var record); rest = rest[record.Length..])
                if (ArchivedPhase.Of(record) is { Phase: MovePhase.Paused }) _store.AdvanceCommit(record.Lsn);
            at = slice.Last;
        }
    }

    /// <summary>A sole voter's log is committed once it is written.</summary>
    private void Commit(AppendResult result)
    {
        if (!result.Appended) throw new StorageFailedException(StorageFailure.Io, "write", $"shard {_shard}");
        for (_store.RequestFlush(); _store.FlushedLsn < result.Lsn; _written.Wait())
            if ((_store.Log.Failure ?? _store.Log.Stall) is { } failure) throw failure;
        _store.AdvanceCommit(result.Lsn);
    }

    /// <summary>Flushes; throws if that failed.</summary>
    private void Close()
    {
        _closed = true;
        Wait(_store.Close);
    }

    private static void Wait(Action<Action<Exception?>> operation)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        operation(error =>
        {
            if (error is null) done.SetResult();
            else done.SetException(error);
        });
        done.Task.GetAwaiter().GetResult();
    }
}
