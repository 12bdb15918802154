using Cluster.Storage.State;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.State;

public sealed class NodeStateFileTests
{
    private static readonly Guid Node = new("aaaaaaaa-0000-0000-0000-000000000001");
    private static readonly Guid Candidate = new("bbbbbbbb-0000-0000-0000-000000000001");

    [Fact]
    public void A_vote_reported_as_saved_survives_a_power_loss()
    {
        for (var call = 0; call < 40; call++)
        {
            var bench = new LogBench(call);
            var file = Open(bench);
            var reported = new Dictionary<int, long>();
            bench.Files.CrashAfter = call;
            for (var term = 1; term < 5 && !bench.Files.IsHalted; term++)
            {
                foreach (var shard in new[] { -1, 0, 7 })
                {
                    var saved = new ShardReplicaState(new Term(term), Candidate, 3);
                    file.Save(shard, saved, error =>
                    {
                        if (error is null)
                            reported[shard] = saved.Term.Value;
                    });
                }

                bench.Scheduler.RunAll();
            }

            var next = bench.Restart(call, powerLoss: true);
            var reopened = Open(next);
            Assert.Equal(Node, reopened.NodeId);
            foreach (var (shard, term) in reported)
            {
                var state = reopened.Find(shard);
                Assert.NotNull(state);
                Assert.True(state.Value.Term.Value >= term);
                Assert.Equal(Candidate, state.Value.VotedFor);
                Assert.Equal(3, state.Value.Incarnation);
            }
        }
    }

    [Fact]
    public void State_is_visible_only_once_it_is_durable()
    {
        var bench = new LogBench();
        var file = Open(bench);
        Assert.Null(file.Find(2));
        Exception? error = null;
        file.Save(2, new ShardReplicaState(new Term(4), null, 1), result => error = result);
        Assert.Null(file.Find(2));
        bench.Files.Fault = operation => operation.Name == "sync" ? new StorageFailedException(StorageFailure.Io, "sync", "x", 5) : null;
        bench.Scheduler.RunAll();
        Assert.IsType<StorageFailedException>(error);
        Assert.Null(file.Find(2));
        bench.Files.Fault = null;
        Assert.Null(bench.Wait(done => file.Save(3, new ShardReplicaState(new Term(1), Candidate, 1), done)));
        Assert.Equal([3], file.Shards);
    }

    [Fact]
    public void Another_shards_save_writes_no_state_whose_save_has_failed_but_keeps_a_mark()
    {
        var bench = new LogBench();
        var file = Open(bench);
        var voted = new ShardReplicaState(new Term(4), Candidate, 1);
        Assert.Null(bench.Wait(done => file.Save(2, voted, done)));
        bench.Files.Fault = operation => operation.Name == "sync" ? new StorageFailedException(StorageFailure.Io, "sync", "x", 5) : null;
        Assert.NotNull(bench.Wait(done => file.Save(2, new ShardReplicaState(new Term(5), null, 1), done)));
        Assert.NotNull(bench.Wait(done => file.SavePoisoned(2, poisoned: true, done)));
        bench.Files.Fault = null;
        Assert.Null(bench.Wait(done => file.Save(3, voted, done)));
        Assert.All([file, Open(bench)], one => Assert.Equal((voted, true), (one.Find(2), one.IsPoisoned(2))));
    }

    [Fact]
    public void Saves_of_one_round_share_one_sync()
    {
        var bench = new LogBench();
        var file = Open(bench);
        var syncs = bench.Files.SyncCount;
        var done = 0;
        for (var shard = 0; shard < 100; shard++)
            file.Save(shard, new ShardReplicaState(new Term(1), Node, 1), _ => done++);
        bench.Scheduler.RunAll();
        Assert.Equal(100, done);
        Assert.Equal(syncs + 1, bench.Files.SyncCount);
    }

    [Fact]
    [Trait("Guarantee", "G24")]
    public void A_corrupt_node_state_file_is_an_error()
    {
        var bench = new LogBench();
        var file = Open(bench);
        bench.Wait(done => file.Save(1, new ShardReplicaState(new Term(9), Node, 2), done));
        var path = Path.Combine(LogBench.Root, NodeStateFile.FileName);
        var bits = bench.Files.ReadAll(path).Length * 8;
        for (var bit = 0; bit < bits; bit++)
        {
            bench.Files.FlipBit(path, bit);
            Assert.Throws<StateFileException>(() => Open(bench));
            bench.Files.FlipBit(path, bit);
        }

        using (var truncated = bench.Files.Open(path, FileOpening.Write))
            truncated.Truncate(0);
        Assert.Throws<StateFileException>(() => Open(bench));
    }

    [Fact]
    public void A_node_cannot_change_its_cluster_id()
    {
        var bench = new LogBench();
        var file = Open(bench);
        Assert.Null(file.ClusterId);
        Assert.Null(bench.Wait(done => file.SaveClusterId(Candidate, done)));
        Assert.Equal(Candidate, Open(bench).ClusterId);
        Assert.Throws<InvalidOperationException>(() => file.SaveClusterId(Node, _ => { }));
    }

    [Fact]
    public void A_data_folder_cannot_be_locked_twice()
    {
        var folder = Directory.CreateTempSubdirectory("cluster-lock-").FullName;
        try
        {
            using (DataFolderLock.Acquire(folder))
            {
                Assert.Equal(Environment.ProcessId.ToString(), File.ReadAllText(Path.Combine(folder, DataFolderLock.PidFileName)).Trim());
                var error = Assert.Throws<DataFolderInUseException>(() => DataFolderLock.Acquire(folder));
                Assert.Equal(Environment.ProcessId, error.ProcessId);
            }

            Assert.False(File.Exists(Path.Combine(folder, DataFolderLock.PidFileName)));
            DataFolderLock.Acquire(folder).Dispose();
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static NodeStateFile Open(LogBench bench) => NodeStateFile.Open(LogBench.Root, bench.Environment, Node);
}
