using Cluster.Server.Tests.Support;
using Cluster.Shards.PubSub;
using Xunit;

namespace Cluster.Server.Tests.Redis.PubSub;

/// <summary>Another node has stopped answering, and is not yet known to be unreachable.</summary>
public sealed class UnconfirmedSubscriptionTests : NodeClients
{
    [Fact]
    public async Task Later_subscriptions_take_effect_while_the_first_waits_for_a_node()
    {
        var (client, peer) = (await ConnectAsync(), AttachSilentPeer());
        for (int i = 0; i < 30; i++)
        {
            await client.SendAsync($"SUBSCRIBE c{i}\r\n");
            await AwaitSubscribersAsync($"c{i}", 1);
            Assert.Equal([":1"], await RunAsync(Main, $"PUBLISH c{i} m"));
        }

        peer.Lost();
        var received = (await WordsAsync(client, 60)).ToList();
        Assert.Equal(
            Enumerable.Range(0, 30).Select(i => $"subscribe c{i} :{i + 1}"), received.Where(line => line is ['s', ..]));
        Assert.All(Enumerable.Range(0, 30),
            i => Assert.True(received.IndexOf($"message c{i} m") > received.IndexOf($"subscribe c{i} :{i + 1}")));
    }

    [Fact]
    public async Task A_message_precedes_the_held_reply_to_its_unsubscribe()
    {
        var (client, peer) = (await ConnectAsync(), AttachSilentPeer());
        await client.SendAsync("SUBSCRIBE c\r\n");
        await AwaitSubscribersAsync("c", 1);
        await RunAsync(Main, "PUBLISH c m");
        await client.SendAsync("UNSUBSCRIBE c\r\nPING\r\n");
        await AwaitSubscribersAsync("c", 0);
        peer.Lost();
        Assert.Equal(["subscribe c :1", "message c m", "unsubscribe c :0", "+PONG"], await WordsAsync(client, 4));
    }

    [Fact]
    public async Task Other_commands_wait_until_the_subscriptions_are_confirmed()
    {
        var (client, peer) = (await ConnectAsync("HELLO 3"), AttachSilentPeer());
        await client.SendAsync("SUBSCRIBE a\r\n");
        await AwaitSubscribersAsync("a", 1);
        await client.SendAsync("SUBSCRIBE b\r\nSET k v\r\n");
        await AwaitSubscribersAsync("b", 1);
        for (int i = 0; i < 50; i++) Assert.Equal([":0"], await RunAsync(Main, "EXISTS k"));
        peer.Lost();
        Assert.Equal(["subscribe a :1", "subscribe b :2", "+OK"], await WordsAsync(client, 3));
    }

    private PeerBroker AttachSilentPeer()
    {
        var peer = Main.Services.Backend!.Router.Broker.Attach(Guid.NewGuid(), static () => { });
        peer.Reached();
        return peer;
    }

    private async Task AwaitSubscribersAsync(string channel, int count)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while ((await RunAsync(Main, $"PUBSUB NUMSUB {channel}"))[0] != $"{channel} :{count}")
            patience.Token.ThrowIfCancellationRequested();
    }
}
