using System.Runtime.CompilerServices;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Simulation.Nodes;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Simulation.Bugs;

/// <summary>The part of <see cref="BugInjector"/> that concerns numbered databases.</summary>
internal sealed class DatabaseBugs(SeamBug bug)
{
    private readonly List<(KeyDirectory Space, long Count)> _hidden = [];

    public static bool Includes(SeamBug bug) => bug is >= SeamBug.FlushRepeatedOnRetry and <= SeamBug.RunCrossesSelect;

    public void Submitting(CommandBatch batch)
    {
        // The second command finds the collection that the first has left open under the same name.
        if (bug == SeamBug.RunCrossesSelect && batch is [{ Kind: CommandKind.Call }, { Kind: CommandKind.Call }])
            batch.Arguments[1].Database = batch[0].Database;
    }

    public void Receiving(SimulatedReplica replica, object message)
    {
        switch (bug, message)
        {
            case (SeamBug.FlushRepeatedOnRetry, ShardInbound { Message: ForwardRequest { Batch: { Attempt.MayBeAppended: true } batch } })
                when batch[0].Kind == CommandKind.FlushAll:
                batch.Stamp = batch.Stamp with { Sequence = batch.Stamp.Sequence + 1 };
                break;
            case (SeamBug.SweepLeaksPages, ExpiryRead read):
                for (int i = 0; i < read.Keys.Count; i++)
                    read.Keys[i] = SpaceKeys.HasHeader(read.Keys[i].Key) ? read.Keys[i] with { Head = null } : read.Keys[i];
                break;
            case (SeamBug.SpaceReusedEarly, Wake or ShardInbound { Message: ForwardRequest }) when replica.Core is { IsLeading: true }:
                for (var store = replica.Local.Store; store.Databases.NextAbandoned(0) is { } number;)
                {
                    var space = store.Spaces[0].Space(number)!;
                    _hidden.Add((space, space.Count));
                    CountOf(space) = 0;
                }

                break;
        }
    }

    public void BeforeEffect(SimulatedReplica replica, in Effect effect)
    {
        if (bug != SeamBug.TruncatedSwapStaysCached || effect.Kind != EffectKind.TruncateAfter)
            return;
        // The lookup fills the cache, which then passes for that of the truncated log.
        replica.Local.Store.Databases.SpaceOf(0);
        VersionOf(replica.Local.Store.Databases)++;
    }

    public void AfterMessage(SimulatedReplica replica)
    {
        foreach (var (space, count) in _hidden)
            CountOf(space) += count;
        _hidden.Clear();
        if (bug != SeamBug.WatchSurvivesSwap || replica.Core is not { IsLeading: true } || replica.Checker.Log.Last.Entries.Count < 2)
            return;
        FlushesOf(PrivateState.PartOf<WatchedKeys>(replica.Host)).AsSpan().Replace(replica.Checker.Log.Last.Lsn, Lsn.None);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_count")]
    private static extern ref long CountOf(KeyDirectory directory);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_version")]
    private static extern ref long VersionOf(DatabaseTable table);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_allChanged")]
    private static extern ref Lsn[] FlushesOf(WatchedKeys watched);
}
