using Cluster.Server.PageLogHosting;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Batches;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Xunit;
using static Cluster.Server.Tests.Sqlite.TestDatabase;

namespace Cluster.Server.Tests.PageLogHosting;

/// <summary>The logs are in a real shard. The test says when a cell shows a commit, so it sees each read without a cause.</summary>
public sealed class PageLogWatchTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly LiveShards _shards = new(1);
    private readonly PageLogWatch _watch = TestHost.Watch();
    private readonly RoutedShardKeys _keys;
    private ShardCell _cell = Running();

    public PageLogWatchTests() => _keys = new RoutedShardKeys(_shards.Backend.Router, slot: 0);

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _shards.DisposeAsync();

    [Fact]
    public async Task A_log_is_read_only_after_a_commit_of_its_shard_and_only_a_changed_one_wakes_its_follower()
    {
        var counted = new ObservedKeys(_shards.Backend.Router);
        using var idle = await FollowAsync(new PageLog(counted, "idle"));
        int reads = counted.Reads.Count;

        // A log of another cell takes many rounds meanwhile.
        var other = Running();
        using var busy = await FollowAsync(new PageLog(_keys, "busy"), () => other);
        for (int generation = 1; generation <= 20; generation++) await ChangeAsync(busy, generation);
        Assert.Equal(reads, counted.Reads.Count);

        using var beside = await FollowAsync(new PageLog(_keys, "beside"));
        var woken = idle.Changed;
        await ChangeAsync(beside, generation: 1);
        Assert.True(counted.Reads.Count > reads);
        Assert.False(woken.IsCompleted);
    }

    [Fact]
    public async Task A_follower_goes_with_its_log_to_the_next_shard()
    {
        using var follower = await FollowAsync(new PageLog(_keys, "moved"));
        var moved = follower.Changed;
        _cell = Running();
        _watch.FollowMoves();
        await moved.WaitAsync(Patience);
        for (int generation = 1; generation <= 3; generation++) await ChangeAsync(follower, generation);
    }

    [Fact]
    public async Task A_damaged_head_hides_no_commit_of_another_log()
    {
        var damaged = new DamagedHead(_keys, PageLogFormat.HeadKey("damaged"));
        using var first = await FollowAsync(new PageLog(damaged, "damaged"));
        using var intact = await FollowAsync(new PageLog(damaged, "intact"));
        damaged.IsDamaged = true;
        for (int generation = 1; generation <= 3; generation++) await ChangeAsync(intact, generation);
    }

    private static ShardCell Running() => new(0) { HasLocalReplica = true, State = ShardState.Replicating };

    private static async Task ChangeAsync(PageLogFollower follower, long generation)
    {
        var changed = follower.Changed;
        await follower.Log.RequestReleaseAsync(generation, default);
        follower.Shard.CommitLsn++;
        await changed.WaitAsync(Patience);
    }

    /// <summary>Returns after the wake-ups for the shard's state and for the first read.</summary>
    private async Task<PageLogFollower> FollowAsync(PageLog log, Func<ShardCell>? findShard = null)
    {
        int wakeUps = 0;
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var follower = _watch.Follow(log, findShard ?? (() => _cell), TimeSpan.Zero, () =>
        {
            if (++wakeUps == 2) begun.SetResult();
        });
        await begun.Task.WaitAsync(Patience);
        return follower;
    }

    private sealed class DamagedHead(IShardKeys shard, byte[] head) : IShardKeys
    {
        public bool IsDamaged { get; set; }

        public Task<byte[]?[]> GetAsync(IReadOnlyList<byte[]> keys, bool local) =>
            IsDamaged && keys.Any(key => key.SequenceEqual(head)) ? throw PageLogException.Damaged(0) : shard.GetAsync(keys, local);

        public Task SetAsync(byte[] key, byte[] value) => shard.SetAsync(key, value);

        public Task<WatchedValue> ExchangeAsync(byte[] guard, WatchToken token, IReadOnlyList<KeyChange> changes) =>
            shard.ExchangeAsync(guard, token, changes);
    }
}
