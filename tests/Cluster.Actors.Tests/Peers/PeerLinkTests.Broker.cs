using Cluster.Actors.PubSub;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

public sealed partial class PeerLinkTests
{
    [Fact]
    public async Task A_message_published_after_a_confirmed_subscription_crosses_the_link_intact()
    {
        var (a, b) = await Link();
        var subscriber = new FirstMessage();
        b.Peers.Broker.Subscribe(subscriber, TopicKind.Channel, "news"u8);
        await b.Peers.Broker.ConfirmAsync().WaitAsync(Limit);
        byte[] payload = new byte[3 << 20];
        new Random(1).NextBytes(payload);
        Assert.Equal(1, a.Peers.Broker.Publish(TopicKind.Channel, "news"u8, payload, out _));
        byte[] received = await subscriber.Payload.Task.WaitAsync(Limit);
        Assert.True(payload.AsSpan().SequenceEqual(received));
    }

    private sealed class FirstMessage : ISubscriber
    {
        public TaskCompletionSource<byte[]> Payload { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message) => Payload.SetResult(message.SharePayload());

        public void EndAsTooCostly() => Payload.TrySetCanceled();
    }
}
