using System.Diagnostics;
using Akka.Actor;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;
using Cluster.Shards.Upkeep.Time;
using Cluster.Storage.Records;
using Cluster.Storage.Store;

namespace Cluster.Actors.Archive;

/// <summary>
/// Makes the moment of a node's stop restorable (docs/design/archive.md#at-a-stop). Each shard that has a replica here may lose its
/// majority with this node, and could then prove no later time. So each gets a time record first.
/// A crash or a timeout leaves some shards without it, which shortens the restorable time and loses no write.
/// </summary>
internal static class LastRecords
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Call it after the last client has gone, while the actors still run.</summary>
    public static async Task ArchiveAsync(NodeContext node)
    {
        if (node.Shards is not { Archive: { } archive } shards) return;
        long begun = Stopwatch.GetTimestamp();
        var waiting = new List<(ShardCell Cell, ShardStore Store, Lsn Last)>();
        foreach (int shard in shards.Directory.Map.Running.Prepend(ShardId.Meta).Distinct())
        {
            if (shards.StoreOf(shard) is not { } store) continue;
            waiting.Add((shards.Directory[shard], store, store.LastLsn));
            node.ShardActor(shard)?.Tell(new LastRecordWanted(), ActorRefs.NoSender);
        }

        await WhileAsync(() => waiting.Exists(one => HasLeader(one.Cell) && one.Store.CommitLsn <= one.Last)).ConfigureAwait(false);

        // A leader archives only while it has a majority, which the other nodes may end at any moment.
        archive.Advance();
        await WhileAsync(() => archive.Archiver.MayUpload && archive.Report.Failures.Count == 0 && IsUploading()).ConfigureAwait(false);

        bool IsUploading()
        {
            var archived = archive.Archiver.Times.ToDictionary(static time => time.Shard, static time => time.Last);
            return waiting.Exists(one => one.Cell.State == ShardState.Leading && archived.GetValueOrDefault(one.Cell.Shard) <= one.Last);
        }

        async Task WhileAsync(Func<bool> isWaiting)
        {
            using var timer = new PeriodicTimer(LookInterval);
            while (isWaiting() && Stopwatch.GetElapsedTime(begun) < Patience) await timer.WaitForNextTickAsync().ConfigureAwait(false);
        }
    }

    private static bool HasLeader(ShardCell cell) => cell is { IsRunning: true, Leadership.Leader: not null };
}
