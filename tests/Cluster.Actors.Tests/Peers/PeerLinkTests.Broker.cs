using Cluster.Replication;
using Cluster.Shards.PubSub;
using Cluster.Shards.Replica;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

public sealed partial class PeerLinkTests
{
    [Fact]
    public async Task A_message_published_after_a_confirmed_subscription_crosses_the_link_intact()
    {
        var (a, _, subscriber) = await LinkSubscriber();
        byte[] payload = new byte[3 << 20];
        new Random(1).NextBytes(payload);
        Assert.Equal(1, a.Peers.Broker.Publish(TopicKind.Channel, "news"u8, payload, out _));
        byte[] received = await subscriber.Payload.Task.WaitAsync(Limit);
        Assert.True(payload.AsSpan().SequenceEqual(received));
    }

    [Fact]
    public async Task Published_messages_get_a_fifth_of_a_link_that_is_busy_with_records()
    {
        // A fifth of a much larger window is more than published messages may have in flight.
        _windowBytesMax = 1 << 20;
        var (a, b, subscriber) = await LinkSubscriber();
        var (records, sentBefore) = (new Records(static () => { }), 0);
        subscriber.Arrived = () => sentBefore = records.Released;

        // The link's own thread queues everything, so nothing leaves meanwhile.
        a.Peers.Send(b.Node, 8, new PullAnswerMessage(default, new Records(() =>
        {
            a.Peers.Broker.Publish(TopicKind.Channel, "news"u8, new byte[3 << 20], out _);
            for (int i = 0; i < 3_000; i++) a.Peers.Send(b.Node, 8, new PullAnswerMessage(default, records));
        })));

        await subscriber.Payload.Task.WaitAsync(Limit);
        Assert.InRange(sentBefore, 700, 2_999);
    }

    private async Task<(Side, Side, FirstMessage)> LinkSubscriber()
    {
        var (a, b) = await Link();
        var subscriber = new FirstMessage();
        b.Peers.Broker.Subscribe(subscriber, TopicKind.Channel, "news"u8);
        // The end that is linked later has dropped the other's first frames. Their stream waits until a heartbeat sends them again.
        await Task.WhenAll(a.Peers.Broker.ConfirmAsync(), b.Peers.Broker.ConfirmAsync()).WaitAsync(Limit);
        return (a, b, subscriber);
    }

    private sealed class Records(Action released) : RecordBytes
    {
        private int _released;

        public int Released => Volatile.Read(ref _released);

        public override int Length => 16 << 10;

        public override void CopyTo(Span<byte> to) => to[..Length].Clear();

        public override void Release()
        {
            Interlocked.Increment(ref _released);
            released();
        }
    }

    private sealed class FirstMessage : ISubscriber
    {
        public TaskCompletionSource<byte[]> Payload { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Action? Arrived { get; set; }

        public void Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message)
        {
            Arrived?.Invoke();
            Payload.SetResult(message.SharePayload());
        }

        public void EndAsTooCostly() => Payload.TrySetCanceled();
    }
}
