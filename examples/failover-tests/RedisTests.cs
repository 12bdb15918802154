using Cluster.TestKit;
using StackExchange.Redis;
using Xunit;

namespace FailoverTests;

/// <summary>Plain xunit. Each test has a cluster of its own.</summary>
public sealed class RedisTests
{
    [Fact]
    public async Task A_cart_survives_the_loss_of_the_leader()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3);
        await using var redis = await ConnectionMultiplexer.ConnectAsync(cluster.ConnectionString);
        var db = redis.GetDatabase();
        await RetryAsync(() => db.SetAddAsync("cart", "tea"));

        var leader = await cluster.LeaderAsync();
        await leader.KillAsync();
        await RetryAsync(() => db.SetAddAsync("cart", "milk"));

        Assert.Equal(2, await RetryAsync(() => db.SetLengthAsync("cart")));
    }

    [Fact]
    public async Task The_client_leaves_a_leader_that_is_cut_off()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3);
        await using var redis = await ConnectionMultiplexer.ConnectAsync(cluster.ConnectionString);
        var db = redis.GetDatabase();

        var leader = await cluster.LeaderAsync();
        leader.CutOff();
        await RetryAsync(() => db.StringSetAsync("greeting", "hello"));
        Assert.NotSame(leader, await cluster.LeaderAsync());

        leader.Heal();
        await cluster.WaitUntilHealthyAsync();
        Assert.Equal("hello", await RetryAsync(() => db.StringGetAsync("greeting")));
    }

    /// <summary>A call that fails during a failover may have been applied. So only repeat those that may run twice.</summary>
    private static async Task<T> RetryAsync<T>(Func<Task<T>> call)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (true)
        {
            try
            {
                return await call();
            }
            catch (Exception e) when (e is RedisException or RedisTimeoutException && !limit.IsCancellationRequested)
            {
                await Task.Delay(100);
            }
        }
    }
}
