using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Log;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;

namespace Cluster.Actors.Membership.Recovery;

/// <summary>One shard's replica on a node that does not run, opened for an unsafe recovery. Opening recovers the log as any start of the node does; blocks on the disk.</summary>
public sealed class OfflineReplica : ILogListener, IDisposable
{
    private readonly NodeStateFile _node;
    private readonly int _shard;
    private readonly ShardStore _store;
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

    /// <summary>Null if there is nothing to go on with: never created here, its folder is gone, or its history has parted from the leader's.</summary>
    public static OfflineReplica? Open(NodeStateFile node, int shard, string folder, StorageEnvironment environment) =>
        node.Find(shard) is null || !environment.Files.FolderExists(folder) || DivergenceMark.Read(environment.Files, folder) is not null
            ? null
            : new OfflineReplica(node, shard, folder, environment, create: false);

    /// <summary>For a shard of which nobody has a replica to go on with. What is here of it, of a history that has parted, is set aside.</summary>
    public static OfflineReplica Begin(NodeStateFile node, int shard, string folder, StorageEnvironment environment)
    {
        if (environment.Files.FolderExists(folder) && DivergenceMark.Read(environment.Files, folder) is not null) SnapshotInstall.SetAside(environment, folder);
        return new OfflineReplica(node, shard, folder, environment, create: true);
    }

    public HeldShard Report(IReadOnlyList<Guid> firstVoters)
    {
        var state = State;
        var configuration = Newest(firstVoters);
        bool counts = !_store.Recovery.MayHaveLostAcknowledged
            && configuration.TryFind(_node.NodeId, out var member) && member.Incarnation == state.Incarnation;
        return new HeldShard(_shard, _store.LastTerm.Value, _store.LastLsn.Value, _store.CommitLsn.Value, _store.Recovery.LastTimestamp, counts, [.. configuration.Voters.Select(voter => voter.Node)]);
    }

    /// <summary>
    /// The replica goes on alone, once its node runs again. Durable when this returns. A crash before leaves it as it was, or with a higher term and an incarnation that no
    /// configuration names: then it has to be done again, and the node must not run before (<see cref="BootstrapState.Recovering"/>).
    /// </summary>
    public void GoOnAlone(IReadOnlyList<Guid> firstVoters, long now)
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

        // What was lost before is lost; there is nobody left who could give a new incarnation for it.
        if (_store.Recovery.MayHaveLostAcknowledged) Wait(_store.Log.ClearDoubt);
        Close();
    }

    public void Dispose()
    {
        if (!_closed) Close();
        _store.Dispose();
    }

    void ILogListener.Flushed(Lsn through)
    {
    }

    void ILogListener.FlushFailed(Exception cause)
    {
    }

    private ReplicaState State => _node.Find(_shard) is { } saved ? new ReplicaState(saved.Term, saved.VotedFor, saved.Incarnation) : default;

    private Configuration Newest(IReadOnlyList<Guid> firstVoters) => _store.LastConfiguration is { } record
        ? ConfigurationCodec.Read(record.Lsn, record.Payload.Span)
        : new Configuration(Lsn.None, [.. firstVoters.Select(voter => new Member(voter, 1))], []);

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
