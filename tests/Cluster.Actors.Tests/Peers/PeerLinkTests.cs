using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Security;
using Cluster.Replication;
using Cluster.Shards.Batches;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

/// <summary>Two nodes' gates over real remoting in one process.</summary>
public sealed partial class PeerLinkTests : IAsyncLifetime
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);
    private static readonly Guid ClusterId = Guid.NewGuid();
    private readonly List<Side> _sides = [];
    private long? _windowBytesMax;

    [Fact]
    public async Task Messages_arrive_whole_and_in_order_in_both_directions()
    {
        var (a, b) = await Link();
        for (int i = 1; i <= 2000; i++)
        {
            a.Peers.Send(b.Node, 7, Ack(i));
            b.Peers.Send(a.Node, 7, Ack(-i));
        }

        for (int i = 1; i <= 2000; i++)
        {
            Assert.Equal(i, await b.NextAck());
            Assert.Equal(-i, await a.NextAck());
        }
    }

    [Fact]
    public async Task A_message_above_the_frame_limit_arrives_intact()
    {
        var (a, b) = await Link();
        var value = new byte[12 << 20];
        new Random(1).NextBytes(value);
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, "large"u8, value);
        a.Peers.Send(b.Node, 7, new ForwardRequest(1, 1, 1, batch));
        var request = Assert.IsType<ForwardRequest>(await b.Next());
        Assert.True(request.Batch.Value(0).SequenceEqual(value));
        request.Release();
    }

    [Fact]
    public async Task Acknowledgements_overtake_large_messages()
    {
        var (a, b) = await Link();
        for (int i = 1; i <= 2; i++)
        {
            var batch = CommandBatch.Rent();
            batch.Add(CommandKind.Set, "large"u8, new byte[16 << 20]);
            a.Peers.Send(b.Node, 7, new ForwardRequest(1, i, 1, batch));
        }

        a.Peers.Send(b.Node, 7, Ack(1));
        a.Peers.Send(b.Node, 7, Ack(2));
        var order = new List<string>();
        for (int i = 0; i < 4; i++)
        {
            var message = await b.Next();
            order.Add(message is ForwardRequest request ? $"request {request.Number}" : $"ack {((Ack)message).Echo}");
            message.Release();
        }

        Assert.True(
            order.IndexOf("ack 1") < order.IndexOf("ack 2") && order.IndexOf("ack 2") < order.IndexOf("request 2"),
            string.Join(", ", order));
        Assert.True(order.IndexOf("request 1") < order.IndexOf("request 2"));
    }

    /// <summary>A 64 MiB value plus its key exceeds the default limit.</summary>
    [Fact]
    public void An_idle_link_accepts_one_message_larger_than_its_queue_limit()
    {
        var port = new LinkPort(ActorRefs.Nobody, waitingBytesMax: 1000);
        for (int i = 0; i < 2; i++)
        {
            var batch = CommandBatch.Rent();
            batch.Add(CommandKind.Set, "large"u8, new byte[1000]);
            port.Put(7, new ForwardRequest(1, i, 1, batch));
        }

        Assert.Equal(1, port.Dropped);
        Assert.True(port.TryTakeBulk(out _, out var taken, out _));
        taken.Release();
        Assert.Equal(0, port.WaitingBytes);
    }

    /// <summary>Dropped pulls and notices would cause an election in every shard.</summary>
    [Fact]
    public void A_queued_large_value_does_not_cause_other_messages_to_be_dropped()
    {
        var port = new LinkPort(ActorRefs.Nobody, waitingBytesMax: 1 << 20);
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, "large"u8, new byte[3 << 20]);
        port.Put(7, new ForwardRequest(1, 1, 1, batch));
        port.Put(7, Ack(1));
        Assert.True(port.TryTakeBulk(out _, out var taken, out int bytes));
        port.Keep(bytes);
        port.Put(7, Ack(2));
        Assert.Equal(0, port.Dropped);
        port.Done(bytes);
        taken.Release();
    }

    [Fact]
    public async Task Records_overtake_a_large_value_and_forwards_stay_in_order()
    {
        var (a, b) = await Link();
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, "large"u8, new byte[16 << 20]);
        a.Peers.Send(b.Node, 7, new ForwardRequest(1, 1, 1, batch));
        var small = CommandBatch.Rent();
        small.Add(CommandKind.Set, "small"u8, "1"u8);
        a.Peers.Send(b.Node, 7, new ForwardRequest(1, 2, 1, small));
        a.Peers.Send(b.Node, 7, new PullAnswerMessage(default, new ReceivedBytes(new byte[100])));
        var order = new List<string>();
        for (int i = 0; i < 3; i++)
        {
            var message = await b.Next();
            order.Add(message is ForwardRequest request ? $"request {request.Number}" : "records");
            message.Release();
        }

        // The shard's next forward must wait, to keep the numbers in order.
        Assert.Equal(["records", "request 1", "request 2"], order);
    }

    [Fact]
    public async Task Snapshot_chunks_yield_to_other_messages_and_all_arrive()
    {
        var (a, b) = await Link();
        const int Chunks = 64;
        var chunk = new byte[256 << 10];
        for (int i = 0; i < Chunks; i++) a.Peers.Send(b.Node, 7, new SnapshotAnswer(i, SnapshotOutcome.Chunk, new ReceivedBytes(chunk)));
        a.Peers.Send(b.Node, 7, Ack(1));
        long next = 0;
        int before = -1;
        while (next < Chunks || before < 0)
        {
            var message = await b.Next();
            if (message is SnapshotAnswer answer) Assert.Equal(next++, answer.Stream);
            else before = (int)next;
        }

        // Of the 16 MiB of chunks, only one window had been sent.
        Assert.InRange(before, 0, Chunks - 1);
    }

    [Fact]
    public async Task A_restarted_peer_is_reported_lost_and_linked_again()
    {
        var (a, b) = await Link();
        var lost = a.Events.Reader;
        int port = b.Port;
        var node = b.Node;
        await b.Stop();
        var again = Start(node, port, ClusterId);
        again.Know(a);
        while (await lost.ReadAsync().AsTask().WaitAsync(Limit) is not PeerLost)
        {
        }

        await a.Up();
        await again.Up();
        a.Peers.Send(node, 7, Ack(5));
        Assert.Equal(5, await again.NextAck());
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_peer_that_only_repeats_its_hello_is_reported_lost()
    {
        var (a, b) = (Start(Guid.NewGuid(), 0, ClusterId), Start(Guid.NewGuid(), 0, ClusterId));
        a.HearOnlyHellosOf(b.Remote);
        await a.Up();
        Assert.IsType<PeerLost>(await a.Events.Reader.ReadAsync().AsTask().WaitAsync(Limit));
    }

    [Fact]
    [Trait("Guarantee", "G9")]
    public async Task A_node_of_another_cluster_gets_no_link()
    {
        var a = Start(Guid.NewGuid(), 0, ClusterId);
        var b = Start(Guid.NewGuid(), 0, Guid.NewGuid());
        var refusal = b.Warning("rejected the link");
        a.Know(b);
        b.Know(a);
        Assert.Contains("belongs to cluster", await refusal.WaitAsync(Limit));
        Assert.False(a.Events.Reader.TryRead(out _));
    }

    [Fact]
    public async Task An_authenticated_link_carries_small_and_large_messages()
    {
        var (a, b) = await Link("the-old-secret-of-theirs the-new-secret-of-theirs", "the-new-secret-of-theirs the-old-secret-of-theirs");
        var value = new byte[3 << 20];
        new Random(1).NextBytes(value);
        for (int i = 1; i <= 500; i++)
        {
            a.Peers.Send(b.Node, 7, Ack(i));
            b.Peers.Send(a.Node, 7, Ack(-i));
        }

        for (int i = 1; i <= 500; i++)
        {
            Assert.Equal(i, await b.NextAck());
            Assert.Equal(-i, await a.NextAck());
        }

        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, "large"u8, value);
        a.Peers.Send(b.Node, 7, new ForwardRequest(1, 1, 1, batch));
        var request = Assert.IsType<ForwardRequest>(await b.Next());
        Assert.True(request.Batch.Value(0).SequenceEqual(value));
        request.Release();
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_link_ends_with_its_secret_unless_both_nodes_have_the_next_and_then_loses_no_message(bool followsAnotherChange)
    {
        const string First = "the-first-secret-of-theirs", Old = "the-old-secret-of-theirs", New = "the-new-secret-of-theirs";
        string secrets = followsAnotherChange ? $"{First} {Old}" : $"{Old} {New}";
        var (a, b) = await Link(secrets, secrets);
        var (c, d) = await Link(Old, Old);
        if (followsAnotherChange)
        {
            await Task.WhenAll(a.SendsHeartbeats(b), b.SendsHeartbeats(a));
            foreach (var side in (Side[])[a, b]) side.Secrets.Replace($"{Old} {New}");
            await Task.WhenAll(a.SendsHeartbeats(b), b.SendsHeartbeats(a));
        }

        foreach (var side in (Side[])[a, b, c]) side.Secrets.Replace(New);

        var lost = c.Events.Reader.ReadAsync().AsTask().WaitAsync(Limit);
        for (int i = 1; !lost.IsCompleted; i++)
        {
            a.Peers.Send(b.Node, 7, Ack(i));
            b.Peers.Send(a.Node, 7, Ack(-i));
            Assert.Equal((i, -i), (await b.NextAck(), await a.NextAck()));
        }

        Assert.Equal(d.Node, Assert.IsType<PeerLost>(await lost).Node);
        Assert.False(a.Events.Reader.TryRead(out _));
        Assert.False(b.Events.Reader.TryRead(out _));
    }

    [Theory]
    [InlineData("the-secret-of-the-one", "the-secret-of-the-other", "has a different shared secret")]
    [InlineData("the-secret-of-the-one", "", "has no shared secret")]
    [InlineData("", "the-secret-of-the-other", "has no shared secret")]
    public async Task A_node_without_the_shared_secret_gets_no_link(string ours, string theirs, string refused)
    {
        var a = Start(Guid.NewGuid(), 0, ClusterId, secrets: ours);
        var b = Start(Guid.NewGuid(), 0, ClusterId, secrets: theirs);
        await AssertNoLinkAsync(a, b, refused);
    }

    [Theory]
    [InlineData(1, 0, "is in recovery generation 1, not 0")]
    [InlineData(0, 1, "is in recovery generation 0, not 1")]
    [InlineData(1, 1, "belongs to another unsafe recovery")]
    public async Task A_node_of_another_recovery_generation_gets_no_link(long ours, long theirs, string refused)
    {
        var a = Start(Guid.NewGuid(), 0, Recovered(ours));
        var b = Start(Guid.NewGuid(), 0, Recovered(theirs));
        await AssertNoLinkAsync(a, b, refused);
    }

    [Fact]
    [Trait("Guarantee", "G9")]
    public async Task A_node_with_another_shard_count_gets_no_link()
    {
        var a = Start(Guid.NewGuid(), 0, ClusterId, shards: 64);
        var b = Start(Guid.NewGuid(), 0, ClusterId, shards: 16);
        var refusal = b.Warning("rejected the link");
        a.Know(b);
        b.Know(a);
        Assert.Contains("has 64 shards, not 16", await refusal.WaitAsync(Limit));
        Assert.False(a.Events.Reader.TryRead(out _));
    }

    [Theory]
    [InlineData("")]
    [InlineData("the-secret-of-both")]
    public async Task A_build_that_does_not_support_the_cluster_level_gets_no_link(string secret)
    {
        var a = Start(Guid.NewGuid(), 0, ClusterId, secrets: secret, requiredLevel: 11);
        var b = Start(Guid.NewGuid(), 0, ClusterId, secrets: secret, levels: new FeatureRange(1, 10));
        var refusal = b.Warning("rejected the link");
        a.Know(b);
        b.Know(a);
        Assert.Contains(
            "supports feature levels 1 to 10, but the cluster is at level 11, which cannot be lowered: start ",
            await refusal.WaitAsync(Limit));
        a.Peers.Send(b.Node, 7, Ack(1));
        b.Peers.Send(a.Node, 7, Ack(1));
        Assert.False(a.Events.Reader.TryRead(out _));
        Assert.False(b.Events.Reader.TryRead(out _));
    }

    [Fact]
    [Trait("Guarantee", "G9")]
    public async Task Large_shard_numbers_are_not_truncated_on_the_wire()
    {
        var (a, b) = await Link();
        a.Peers.Send(b.Node, 7 + 256, Ack(1));
        a.Peers.Send(b.Node, 7 + 65536, Ack(2));
        a.Peers.Send(b.Node, 7, Ack(3));
        Assert.Equal(3, await b.NextAck());
    }

    [Fact]
    public void A_message_to_an_unknown_node_is_released_at_once()
    {
        var bytes = new CountedBytes();
        new NodePeers().Send(Guid.NewGuid(), 1, new PullAnswerMessage(default, bytes));
        Assert.Equal(1, bytes.Released);
    }

    [Fact]
    public async Task A_restarted_gate_links_again_without_a_new_topology()
    {
        var (a, b) = await Link();
        a.FailGate();
        await Task.WhenAll(a.Up(), b.Up());
        a.Peers.Send(b.Node, 7, Ack(1));
        Assert.Equal(1, await b.NextAck());
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var side in _sides) await side.Stop();
    }

    private static ClusterLineage Recovered(long generation) => new(ClusterId, generation, generation == 0 ? Guid.Empty : Guid.NewGuid());

    private static Ack Ack(long value) => new() { Echo = value };

    [Theory]
    [InlineData("")]
    [InlineData("the-secret-of-both-nodes")]
    public async Task Nodes_link_when_a_hello_takes_longer_than_the_pause_between_two(string secret)
    {
        var a = Start(Guid.NewGuid(), 0, ClusterId, secrets: secret);
        var b = Start(Guid.NewGuid(), 0, ClusterId, secrets: secret);
        var delay = TimeSpan.FromMilliseconds(600);
        await Task.WhenAll(a.DelayHellos(delay), b.DelayHellos(delay));
        a.Know(b);
        b.Know(a);
        await Task.WhenAll(a.Up(), b.Up());
        a.Peers.Send(b.Node, 7, Ack(1));
        Assert.Equal(1, await b.NextAck());
    }

    private async Task<(Side, Side)> Link(string ours = "", string theirs = "")
    {
        var a = Start(Guid.NewGuid(), 0, ClusterId, secrets: ours);
        var b = Start(Guid.NewGuid(), 0, ClusterId, secrets: theirs);
        a.Know(b);
        b.Know(a);
        await Task.WhenAll(a.Up(), b.Up());
        return (a, b);
    }

    private Side Start(
        Guid node, int port, Guid cluster, int shards = 0, string secrets = "", FeatureRange? levels = null, int requiredLevel = 10) =>
        Start(node, port, new ClusterLineage(cluster, 0, Guid.Empty), shards, secrets, levels, requiredLevel);

    private Side Start(
        Guid node, int port, ClusterLineage lineage, int shards = 0, string secrets = "", FeatureRange? levels = null,
        int requiredLevel = 10)
    {
        var side = new Side(
            node, port, lineage, shards, new SharedSecrets(secrets), levels ?? FeatureRange.OfThisBuild, requiredLevel, _windowBytesMax);
        _sides.Add(side);
        return side;
    }

    private sealed class CountedBytes : RecordBytes
    {
        public int Released { get; private set; }

        public override int Length => 0;

        public override void CopyTo(Span<byte> to)
        {
        }

        public override void Release() => Released++;
    }

    private static async Task AssertNoLinkAsync(Side a, Side b, string refused)
    {
        var refusal = b.Warning("rejected the link");
        a.Know(b);
        b.Know(a);
        Assert.Contains(refused, await refusal.WaitAsync(Limit));
        a.Peers.Send(b.Node, 7, Ack(1));
        b.Peers.Send(a.Node, 7, Ack(1));
        Assert.False(a.Events.Reader.TryRead(out _));
        Assert.False(b.Events.Reader.TryRead(out _));
    }
}
