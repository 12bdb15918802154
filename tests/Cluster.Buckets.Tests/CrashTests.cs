using Cluster.Storage;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;

namespace Cluster.Buckets.Tests;

/// <summary>Stops the simulated machine in each file operation in turn, and again during the recovery.</summary>
public class CrashTests(Xunit.Abstractions.ITestOutputHelper output) : BucketTest
{
    private static readonly Action<Bucket>[] Steps =
    [
        bucket => bucket.Insert(Doc(0)),
        bucket => bucket.EnsureIndex("n"),
        bucket => bucket.InsertMany(Docs(1, 6, 3000)),
        bucket => bucket.Checkpoint(),
        bucket => bucket.Insert(Doc(50, 20_000)),
        bucket => Fails(BucketError.DuplicateKey, bucket, Docs(48, 3, 9000)),
        bucket => bucket.Update("""{"n": 2}""", """{"n": 9}"""),
        bucket => bucket.Delete("""{"n": {"$lt": 5}}"""),
        bucket => bucket.Vacuum(),
        bucket => bucket.Insert(Doc(60, 9000)),
        bucket => bucket.DropIndex("n"),
    ];

    [Theory]
    [InlineData(Durability.All)]
    [InlineData(Durability.Manual)]
    public void A_crash_in_any_operation_leaves_a_committed_state_with_everything_synced(Durability durability) =>
        CrashEverywhere(durability, (bucket, step) => Steps[step](bucket));

    [Fact]
    public void A_crash_under_the_rules_of_Windows_leaves_a_committed_state_too() =>
        WindowsRules.Run(() => CrashEverywhere(Durability.All, (bucket, step) => Steps[step](bucket)));

    [Fact]
    public void A_crash_while_batches_are_applied_leaves_a_state_of_the_primary_and_catches_up()
    {
        using var primary = On(new SimulatedFileLayer());
        var transfers = new List<List<byte[]>>();
        ReplicationCursor cursor = default;
        foreach (var step in Steps)
        {
            step(primary);
            transfers.Add([]);
            for (; primary.ReadReplicationBatch(cursor, 20_000) is { } batch; cursor = batch.Next) transfers[^1].Add(batch.Data);
        }

        CrashEverywhere(Durability.All, (replica, step) => transfers[step].ForEach(data => replica.ApplyReplicationBatch(data)), replica =>
        {
            CatchUp(primary, replica);
            AssertSamePages(primary, replica);
        });
    }

    [Fact]
    public void A_full_disk_rejects_the_write_and_leaves_the_bucket_usable()
    {
        var expected = States();
        for (int space = 0; space < 300_000; space += 13_000)
        {
            var disk = new SimulatedFileLayer();
            using var bucket = On(disk);
            disk.FreeSpace = space;
            foreach (var (index, step) in Steps.Index())
            {
                if (Record.Exception(() => step(bucket)) is not { } error) continue;
                Assert.Equal(StorageFailure.NoSpace, Assert.IsType<StorageFailedException>(error).Failure);
                Assert.Equal(expected[index], Content(bucket));
                disk.FreeSpace = long.MaxValue;
                step(bucket);
            }

            disk.FreeSpace = long.MaxValue;
            using var recovered = On(disk.AfterPowerLoss(new Random(space)));
            Assert.Equal(expected[^1], Content(recovered));
        }
    }

    [Fact]
    public void A_failed_sync_stops_writes_but_not_reads()
    {
        var disk = new SimulatedFileLayer();
        using var bucket = On(disk);
        bucket.Insert(Doc(1));
        disk.Fault = call => call.Name == "sync" ? new StorageFailedException(StorageFailure.Io, "sync", call.Path) : null;
        Assert.Throws<StorageFailedException>(() => bucket.Insert(Doc(2)));
        disk.Fault = null;
        Fails(BucketError.Failed, () => bucket.Insert(Doc(3)));
        Assert.Equal([Doc(1)], bucket.Find());
    }

    [Theory]
    [InlineData(Durability.All, 20)]
    [InlineData(Durability.Periodic, 4)]
    [InlineData(Durability.Manual, 0)]
    public void The_durability_decides_how_often_commits_sync(Durability durability, int syncs)
    {
        var disk = new SimulatedFileLayer();
        using var bucket = Bucket.Open("/b", new() { Files = disk, Durability = durability, SyncThreshold = 5 });
        int before = disk.SyncCount;
        foreach (var document in Docs(0, 20)) bucket.Insert(document);
        Assert.Equal(syncs, disk.SyncCount - before);
    }

    [Fact]
    public void A_replica_is_neither_ahead_nor_left_behind_after_the_primary_crashes()
    {
        var (disk, replica) = (new SimulatedFileLayer(), Open("replica"));
        for (int round = 0; round < 10; round++, disk = disk.AfterPowerLoss(new Random(round)))
        {
            var primary = On(disk, Durability.Manual);
            primary.SetReplicationCallback(batch => Apply(replica, batch), NoTimers);
            Assert.Equal(ReplicationResult.Ok, primary.Flush());
            AssertSamePages(primary, replica);
            primary.Insert(Doc(round));
            if (round % 2 == 0) CatchUp(primary, replica);
            else primary.Checkpoint();
        }

        Assert.Equal(9, replica.Count());
    }

    /// <summary>Unlike Assert.Throws, this lets a simulated fault pass.</summary>
    private static void Fails(BucketError error, Bucket bucket, IEnumerable<BsonDocument> documents)
    {
        try
        {
            Assert.Empty(bucket.InsertMany(documents));
        }
        catch (BucketException e)
        {
            Assert.Equal(error, e.Error);
        }
    }

    private static Bucket On(SimulatedFileLayer disk, Durability durability = Durability.All) =>
        Bucket.Open("/b", Tiny with { Files = WindowsRules.Over(disk), Durability = durability });

    private static string Content(Bucket bucket) =>
        $"{bucket.Status.Indexes.Count} {bucket.Status.LastChange} {string.Concat(bucket.Find<string>())}";

    private static List<string> States()
    {
        using var bucket = On(new SimulatedFileLayer());
        List<string> states = [Content(bucket)];
        foreach (var step in Steps)
        {
            step(bucket);
            states.Add(Content(bucket));
        }

        return states;
    }

    private static bool Crashes(Action action) =>
        Record.Exception(action) is { } error
            && (error is SimulatedCrashException ? true : throw new InvalidOperationException(null, error));

    private void CrashEverywhere(Durability durability, Action<Bucket, int> run, Action<Bucket>? check = null)
    {
        var states = States();
        for (int point = 0; ; point++)
        {
            var disk = new SimulatedFileLayer { CrashAfter = point };
            int done = 0, synced = 0;
            bool crashed = Crashes(() =>
            {
                var bucket = On(disk, durability);
                while (done < Steps.Length)
                {
                    run(bucket, done);
                    if (++done % 3 == 0) bucket.Flush();
                    if (done % 3 == 0 || durability == Durability.All) synced = done;
                }

                bucket.Dispose();
            });
            for (int round = 0; round < Loops.Of(3); round++)
            {
                var random = new Random(point * 1000 + round);
                var after = round % 3 == 2 ? disk.AfterPowerLoss(random) : disk.Fork();
                after.CrashAfter = random.Next(14);
                Crashes(() => On(after));
                using var recovered = On(round % 3 == 0 ? after.AfterProcessDeath() : after.AfterPowerLoss(random));
                recovered.Verify();
                Assert.Contains(Content(recovered), states.Take((round % 3 == 0 ? done : synced)..(done + 2)));
                check?.Invoke(recovered);
            }

            if (crashed) continue;
            output.WriteLine($"{point} crash points, {Loops.Of(3)} recoveries each");
            return;
        }
    }
}
