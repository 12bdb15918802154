using Cluster.Commands.Tests.Support;

namespace Cluster.Commands.Tests;

/// <summary>C36. Keys below feature level 7 remove everything at once, and serve as the model.</summary>
public sealed class TrashTests
{
    private static readonly TestKeys Large = CostSamples.KeysOf(20_000);

    [Theory]
    [InlineData("LTRIM list 5000 -5001", "LLEN list"), InlineData("XTRIM stream MAXLEN 10000 DELREF", "XPENDING stream busy")]
    [InlineData("ZREMRANGEBYRANK zset 500 -501", "ZUNION 1 zset WITHSCORES")]
    [InlineData("XGROUP DESTROY stream busy", "XINFO GROUPS stream")]
    [InlineData("XGROUP DELCONSUMER stream busy c", "XINFO GROUPS stream"), InlineData("XTRIM stream MAXLEN 0", "XRANGE stream - +")]
    public void A_large_removal_touches_few_pages_and_the_sweep_frees_the_rest(string command, string read)
    {
        var (keys, model) = (Large.Copy(), AtOnce(Large.Copy()));
        Assert.Equal(model.Run(command), keys.Run(command));
        Assert.InRange(keys.PagesRead, 1, 400);
        Assert.InRange(keys.Deletes, 0, 20);
        Assert.InRange(keys.WrittenBytes, 1, 10_000);
        Assert.Equal(model.Run(read), keys.Run(read));
        while (keys.SweepTrash(100_000)) Assert.Equal(model.Run(read), keys.Run(read));
        Assert.InRange(keys.Count, model.Count - 50, model.Count + 50);
    }

    [Theory, InlineData(1), InlineData(2)]
    public void Sorted_sets_with_trash_reply_like_the_model(int seed) => Compare(seed, "ZRANGE k 0 -1 WITHSCORES", "ZPOPMIN k", random =>
    {
        // Long members make the tree deep.
        string Member() => $"{random.Next(600)}".PadLeft(seed == 1 ? 4 : 260, '0');
        var (from, count) = (random.Next(300), random.Next(1 << random.Next(10)));
        string add = $"ZADD k {string.Join(' ', Enumerable.Range(0, 1 + count).Select(_ => $"{random.Next(3)} {Member()}"))}";
        return
        [
            add, add, $"ZREMRANGEBYRANK k {from} {from + count}", $"ZPOPMAX k {count}", $"ZSCORE k {Member()}", $"ZRANK k {Member()}",
            $"ZREM k {Member()} {Member()}", $"ZINCRBY k 1 {Member()}", $"ZADD k XX CH 1 {Member()}", "ZCARD k", "ZINTERCARD 2 k k",
        ];
    });

    [Theory, InlineData(3), InlineData(4)]
    public void Lists_with_trash_reply_like_the_model(int seed) => Compare(seed, "LRANGE k 0 -1", "LPOP k", random =>
    {
        int count = random.Next(1 << random.Next(10));
        string elements = string.Join(' ', Enumerable.Range(0, 1 + count).Select(i => $"{i}".PadLeft(random.Next(150, 210), '0')));
        return [$"RPUSH k {elements}", $"LPUSH k {elements}", $"LTRIM k {count / 3} {-1 - count}", $"LPOP k {count}", $"LINDEX k {count}"];
    });

    [Fact]
    public void Scans_and_random_picks_skip_the_trash_and_the_last_member_takes_it_along()
    {
        var keys = new TestKeys { Keyspace = { RemovedAtOnceMax = 0 } };
        for (int i = 0; i < 300; i++) keys.Run($"ZADD k {i} m{i}");
        keys.Run("ZREMRANGEBYSCORE k 1 inf");
        Assert.Equal("*2 $1 0 *2 $2 m0 $1 0", keys.Run("ZSCAN k 0 COUNT 1000"));
        Assert.Equal("*2 $2 m0 $2 m0", keys.Run("ZRANDMEMBER k -2"));
        keys.Run("ZREM k m0");
        keys.SweepMarkers();
        Assert.Equal(0, keys.Count);
    }

    [Fact]
    public void Deleting_a_consumer_keeps_the_pending_entries_between_its_own()
    {
        var keys = Large.Copy();
        keys.Run("XCLAIM stream busy d 0 7-1 9000-1 9002-1");
        Assert.Equal(":19997", keys.Run("XGROUP DELCONSUMER stream busy c"));
        Assert.Equal("*4 :3 $3 7-1 $6 9002-1 *1 *2 $1 d $1 3", keys.Run("XPENDING stream busy"));
    }

    private static TestKeys AtOnce(TestKeys keys)
    {
        keys.Keyspace.RemovedAtOnceMax = int.MaxValue;
        return keys;
    }

    private static void Compare(int seed, string read, string pop, Func<Random, string[]> next)
    {
        var (keys, model, random) = (new TestKeys { Keyspace = { RemovedAtOnceMax = 3 } }, AtOnce(new TestKeys()), new Random(seed));
        for (int step = 0; step < Loops.Of(500); step++)
        {
            Both(random.GetItems(next(random), 1)[0]);
            if (step % 10 != 0) continue;
            Both(step % 50 == 0 ? "COPY k other" : "RENAME k other");
            keys.SweepTrash(random.Next(1 << random.Next(16)));
            Both("RENAME other k");
            Both(read);
        }

        // No page is left but those of one element, which has at most one.
        while (keys.Run(pop[0] == 'Z' ? "ZCARD k" : "LLEN k") is not (":0" or ":1")) Both(pop);
        while (keys.SweepTrash(100_000)) Both(read);
        keys.SweepMarkers();
        Assert.InRange(keys.Count, 0, 2);

        void Both(string command) => Assert.Equal((command, model.Run(command)), (command, keys.Run(command)));
    }
}
