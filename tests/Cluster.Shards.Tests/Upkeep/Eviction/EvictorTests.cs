using System.Text;
using Cluster.Commands.Placement;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Storage.Keys.Usage;
using Xunit;

namespace Cluster.Shards.Tests.Upkeep.Eviction;

public sealed class EvictorTests : PartTestKit
{
    /// <summary>Only a worker reads a name of this length.</summary>
    private static readonly string LongName = new('k', 2000);

    public EvictorTests()
    {
        Node.Cell.HasLocalReplica = true;
        Lead();
        Pass(seconds: 0);
    }

    private ShardShares Shares => Node.Services.Directory.Shares;

    [Theory]
    [InlineData("allkeys-lru", "a"), InlineData("allkeys-lfu", "c"), InlineData("volatile-lru", "b"), InlineData("volatile-lfu", "d")]
    [InlineData("volatile-ttl", "e")]
    public void Each_policy_evicts_its_worst_key(string policy, string victim)
    {
        (string Key, int Reads, int Lives)[] keys = [("a", 50, 0), ("b", 50, 900), ("c", 0, 0), ("d", 0, 900), ("e", 50, 100)];
        foreach (var (key, reads, lives) in keys)
        {
            Run(lives > 0 ? ["setex", key, $"{lives}", "v"] : ["set", key, "v"]);
            for (int i = 0; i < reads; i++) Run("get", key);
            Pass(seconds: 2);
        }

        Evict(Shares.LiveBytes - 1, policy);
        Assert.Equal([victim], keys.Select(one => one.Key).Where(key => !Exists(key)));
    }

    [Theory]
    [InlineData("allkeys-lru"), InlineData("allkeys-lfu"), InlineData("allkeys-random"), InlineData("volatile-lru")]
    [InlineData("volatile-lfu"), InlineData("volatile-random"), InlineData("volatile-ttl")]
    public void No_policy_evicts_a_reserved_key_and_that_shields_no_other(string policy)
    {
        Run("setex", "_cluster_coldest", "100", "v");
        Pass(seconds: 5);
        foreach (string key in (string[])["a", "b", "c"]) Run("setex", key, "900", "v");
        Evict(1, policy);
        Assert.Equal((true, 1), (Exists("_cluster_coldest"), Store.CountWithPending()));
    }

    [Fact]
    public void A_volatile_policy_finds_its_few_keys_and_then_refuses_writes()
    {
        Fill(3000);
        Run("setex", "volatile", "99", "v");
        Evict(5000, "volatile-random");
        Run("set", "new", "v");
        Assert.Contains("OOM", Replies[^1]);
        Assert.Equal((false, 3000), (Exists("volatile"), Store.Count));
    }

    [Fact]
    public void Pages_that_wait_for_the_sweep_cause_no_further_evictions()
    {
        Run(["rpush", "old", .. Enumerable.Repeat(new string('v', 300), 300)]);
        Pass(seconds: 2);
        Fill(100);
        for (int round = 0; round < 3; round++) Evict(20_000, "allkeys-lru");
        Commit();
        Evict(20_000, "allkeys-lru");
        Assert.Equal((100, 100, 1), (Store.Count, Store.CountWithPending(), Store.MarkerCount));
    }

    [Fact]
    public void Pages_that_commit_while_the_delete_of_their_key_waits_are_not_live()
    {
        Execute(["rpush", "old", .. Enumerable.Repeat(new string('v', 300), 300)]);
        var pushed = Store.LastLsn;
        Execute("del", "old");
        Store.Meter.Measure();
        Store.AdvanceCommit(pushed);
        Assert.Equal((1, 0), (Store.Count, Store.Meter.Measure().Kept.Bytes));
    }

    [Theory, InlineData("exists", false), InlineData("get", true), InlineData("incr", true)]
    public void A_key_that_is_used_while_its_name_is_read_stays(string command, bool stays)
    {
        Run("set", LongName, "1");
        Evict(2000, "allkeys-lru");
        Run(command, LongName);
        FinishRead();
        Assert.Equal(stays, Exists(LongName));
    }

    [Fact]
    public void A_bound_that_is_raised_while_a_name_is_read_saves_the_key()
    {
        Run("set", LongName, "1");
        Evict(2000, "allkeys-lru");
        Shares.Limit = Shares.Limit with { Bytes = 9000 };
        FinishRead();
        Assert.True(Exists(LongName));
    }

    [Fact]
    public void Writes_wait_only_while_they_outrun_the_evictions()
    {
        Fill(9000);
        Evict(2000, "allkeys-random");
        Parts.Term!.Evictor.Review(Now);
        Assert.True(Parts.Execution.Throttle.MayWrite());
        Fill(15_000);
        Parts.Term!.Evictor.Review(Now);
        Assert.False(Parts.Execution.Throttle.MayWrite());
        for (int round = 0; round < 8; round++)
        {
            Evict(2000, "allkeys-random");
            FinishRead();
            Commit();
        }

        Assert.True(Parts.Execution.Throttle.MayWrite());
    }

    [Fact]
    public void The_memory_of_another_replica_bounds_the_keys()
    {
        Fill(2000);
        Node.Services.Directory[1].ReportedSize = new ShardSize(50_000, 0, 300, 15_000);
        Shares.Nodes = [new KeyMemory(100_000, _ => true), new KeyMemory(100, shard => shard == 1)];
        for (int round = 0; round < 3; round++) Evict(0, "allkeys-lru");
        Assert.InRange(Store.CountWithPending(), 1450, 1600);
    }

    [Theory, InlineData(9, 2000, 2000), InlineData(1, 1500, 1900)]
    public void A_shard_keeps_its_keys_while_a_smaller_one_has_colder_keys(int gradeOfOther, int least, int most)
    {
        Fill(2000);
        var other = Node.Services.Directory[1];
        (other.ReportedSize, other.Coldness) = (new ShardSize(50_000, 0, 300, 15_000), Graded(gradeOfOther));
        Evict(Shares.LiveBytes - 20_000, "allkeys-lru");
        Assert.InRange(Store.CountWithPending(), least, most);
    }

    [Fact]
    public void A_small_shard_gives_up_its_old_keys_for_a_large_one_that_is_in_use()
    {
        Fill(100);
        Pass(seconds: 60);
        var other = Node.Services.Directory[1];
        (other.ReportedSize, other.Coldness) = (new ShardSize(900_000, 0, 300, 15_000), Graded(1));
        long bound = Shares.LiveBytes - 3300;
        Evict(bound, "allkeys-lru");
        Assert.Equal(100, Store.CountWithPending());

        Pass(seconds: 5);
        Evict(bound, "allkeys-lru");
        Assert.InRange(Store.CountWithPending(), 45, 55);

        // It is known to be colder now, and does not wait again.
        Commit();
        Pass(seconds: 1);
        other.ReportedSize = other.ReportedSize with { Bytes = 901_650 };
        Evict(bound, "allkeys-lru");
        Assert.InRange(Store.CountWithPending(), 20, 30);
    }

    [Fact]
    public void A_shard_that_is_the_coldest_only_beside_an_old_report_evicts_only_its_own_part()
    {
        Fill(2000);
        Pass(seconds: 2);
        var other = Node.Services.Directory[1];
        (other.ReportedSize, other.Coldness) = (Node.Cell.Size, Graded(1));
        long bound = Shares.LiveBytes - Node.Cell.Size.Bytes / 2;
        for (int second = 0; second < 4; second++)
        {
            Evict(bound, "allkeys-lru");
            FinishRead();
            Commit();
            Pass(seconds: 1);
        }

        Assert.InRange(Store.Count, 1480, 1510);
    }

    [Fact]
    public void Under_lfu_new_keys_stay_while_another_shard_has_old_ones_of_the_same_frequency()
    {
        Fill(100);
        Pass(seconds: 30);
        var other = Node.Services.Directory[1];
        other.ReportedSize = new ShardSize(50_000, 0, 300, 15_000);
        Evict(long.MaxValue / 2, "allkeys-lfu");
        other.Coldness = Node.Cell.Coldness;

        Run(["del", .. Enumerable.Range(0, 100).Select(key => $"{key}")]);
        Fill(3000);
        Pass(seconds: 1);
        Evict(Shares.LiveBytes - 20_000, "allkeys-lfu");
        Assert.Equal(3000, Store.CountWithPending());
    }

    [Fact]
    public void A_colder_shard_that_does_not_evict_cannot_lift_the_bound()
    {
        var other = Node.Services.Directory[1];
        (other.ReportedSize, other.Coldness) = (new ShardSize(500_000, 0, 300, 15_000), Graded(9));
        Evict(800_000, "allkeys-lru");
        Fill(9000);
        for (int round = 0; round < 3; round++)
        {
            Evict(800_000, "allkeys-lru");
            FinishRead();
            Commit();
        }

        Assert.InRange(Shares.LiveBytes, 800_000, 800_000 + (256 << 10));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void The_copies_of_a_move_and_its_retired_shards_count_for_the_memory(bool isFinished)
    {
        var directory = new ShardDirectory(1);
        var moving = directory.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]);
        directory.Adopt(isFinished ? moving.Finished : moving);
        int serving = directory.Map.Serving[0];
        directory[0].ReportedSize = directory[serving].ReportedSize = new ShardSize(60_000, 0, 600, 600 * 52);
        var excess = directory.Shares.ExcessEntries(serving, EvictionPolicy.Named("allkeys-lru"), new KeyMemory(52_000, _ => true));
        Assert.Equal(new Excess(300, 300), excess);
    }

    [Theory, InlineData(9, 5), InlineData(7, 3), InlineData(3, 1), InlineData(-1, 0), InlineData(12, long.MaxValue)]
    public void The_largest_shards_are_cut_to_one_level(long room, long level) => Assert.Equal(level, ShardShares.LevelOf([1, 8, 3], room));

    [Fact]
    public void A_frequency_falls_by_one_each_minute()
    {
        var clock = Store.Directory.Access;
        uint mark = clock.MarkOf(new KeyHeat(0, 20));
        Pass(seconds: 180);
        Assert.Equal(new KeyHeat(180, 17), clock.HeatOf(mark));
    }

    private static Coldness Graded(int grade) =>
        Enumerable.Range(0, Coldness.Parts).Aggregate(default(Coldness), (coldness, part) => coldness.With(part, grade));

    private void Pass(int seconds)
    {
        Node.Advance(seconds);
        Store.Directory.Access.AdvanceTo(Now);
    }

    private bool Exists(string key) => Store.Find(Encoding.ASCII.GetBytes(key)).Found;

    private void Fill(int keys) => Run(["mset", .. Enumerable.Range(0, keys).SelectMany(key => new[] { $"{key}", "v" })]);

    private void Evict(long bytes, string policy)
    {
        Shares.Limit = new DataLimit(bytes, EvictionPolicy.Named(policy));
        Parts.Term!.Evictor.Review(Now);
        Parts.Term!.Evictor.Run();
        EndTurn();
    }

    private void FinishRead()
    {
        Node.RunDiskWork();
        EndTurn();
        foreach (var read in Posted.OfType<ExpiryRead>()) Parts.Term!.Evictor.ReadDone(read);
    }

    private void Run(params string[] command)
    {
        Execute(command);
        Commit();
    }

    private void Execute(params string[] command)
    {
        var batch = CommandBatch.Rent();
        TestClient.AddCall(batch, command);
        (batch.Owner, batch.Progress.SubmittedAt) = (this, Now);
        Scheduler.Execute(batch);
    }
}
