using Cluster.Actors.Dispatch;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PubSub;
using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Server.Tests.Redis.PubSub;

public sealed class PublishOnLoopTests : NodeClients
{
    [Theory]
    [InlineData("PUBLISH c m")]
    [InlineData("MULTI", "PUBLISH c m", "EXEC")]
    [InlineData("MULTI", "SET k v", "PUBLISH c m", "EXEC")]
    public async Task A_message_is_delivered_without_holding_the_event_loop(params string[] commands)
    {
        var subscriber = new ThreadNoter();
        Main.Services.Backend!.Router.Broker.Subscribe(subscriber, TopicKind.Channel, "c"u8);
        using var loop = new EventLoop();
        await using var client = new RespClient(Main.Services, loop);
        await RunAsync(client, commands);
        Assert.False(subscriber.WasOnLoop);
    }

    private sealed class ThreadNoter : ISubscriber
    {
        /// <summary>Null before the first message.</summary>
        public bool? WasOnLoop { get; private set; }

        public void Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message) => WasOnLoop = WorkLoop.Current is not null;

        public void EndAsTooCostly()
        {
        }
    }
}
