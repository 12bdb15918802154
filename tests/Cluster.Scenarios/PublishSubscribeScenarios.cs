using Cluster.Scenarios.Harness;
using StackExchange.Redis;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "2")]
public sealed class PublishSubscribeScenarios
{
    [Fact]
    public async Task Messages_and_notifications_reach_a_subscriber_of_another_node_from_one_that_has_restarted()
    {
        using var cluster = new ThreeNodes();
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await using var redis = await ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{cluster.All[0].RespPort}");
        var news = await redis.GetSubscriber().SubscribeAsync(RedisChannel.Literal("news"));
        var events = await redis.GetSubscriber().SubscribeAsync(RedisChannel.Pattern("__keyevent@0__:*"));
        using (var first = cluster.All[1].Connect())
            Assert.Equal("OK", (await first.AnswerAsync("CONFIG", "SET", "notify-keyspace-events", "E$")).Text);

        await cluster.All[1].KillAsync();
        await cluster.MakeWholeAsync();
        using var patience = new CancellationTokenSource(Poll.Patience);
        using var publisher = cluster.All[1].Connect();
        // Notifications come from the leader.
        Assert.True((await publisher.AnswerAsync("CLUSTER", "TRANSFER", "0", cluster.All[1].Name)).IsOk);
        for (int i = 0; i < 30; i++)
        {
            await publisher.AnswerAsync("PUBLISH", "news", $"{i}");
            Assert.Equal($"{i}", (await news.ReadAsync(patience.Token)).Message);
            await publisher.AnswerAsync("SET", $"key-{i}", "v");
            Assert.Equal($"key-{i}", (await events.ReadAsync(patience.Token)).Message);
        }
    }
}
