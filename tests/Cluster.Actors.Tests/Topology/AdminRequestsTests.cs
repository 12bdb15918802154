using System.Text;
using Cluster.Actors.Topology;
using Cluster.Shards.Batches;
using Cluster.Shards.Clocks;
using Cluster.Shards.Wire;
using Xunit;

namespace Cluster.Actors.Tests.Topology;

public sealed class AdminRequestsTests : IBatchOwner
{
    private const string Refusal = "TRYAGAIN the new shards need 2 reachable nodes";

    private readonly MonotonicClock _clock = new(TimeProvider.System);
    private readonly List<AdminRequest> _sent = [];
    private readonly AdminRequests _requests;
    private string? _reply;
    private bool _hasLeader = true;

    public AdminRequestsTests()
    {
        var content = TopologyContent.Initial(Guid.NewGuid(), 1, 3, [new NodeEntry(Guid.NewGuid(), "n1", "", "", "", "")]);
        _requests = new(TopologyActorTests.ContextOf(content.Nodes[0]), _clock, () => content, () => { }, Send);
        var batch = CommandBatch.Rent();
        batch.Owner = this;
        AdminRequest.AddTo(batch, AdminOperation.Drain, content.Nodes[0].Id, 0);
        _requests.Add(batch);
    }

    [Theory, Trait("Guarantee", "G4")]
    [InlineData(1, new[] { Refusal }, Refusal)]
    [InlineData(2, new[] { Refusal, Refusal }, Refusal)]
    [InlineData(2, new[] { Refusal, "" }, "OK")]
    [InlineData(2, new[] { Refusal }, "UNKNOWN outcome unknown, shard=meta term=? lsn=? (the new shards need 2 reachable nodes)")]
    [InlineData(2, new[] { PeerErrors.MetaLeaderChanged, Refusal }, "UNKNOWN ")]
    [InlineData(1, new string[0], "UNKNOWN ")]
    [InlineData(0, new string[0], "TRYAGAIN the meta shard has no leader")]
    public void A_client_gets_a_refusal_only_if_every_copy_of_its_order_was_refused(int copies, string[] replies, string expected)
    {
        for (int second = 0; second < copies; second++) _requests.Retry(_clock.Now + second * 1_000_000);
        Assert.Equal(copies, _sent.Count);
        foreach (string reply in replies) _requests.OnReply(new AdminReply(_sent[0].Number, reply));
        _hasLeader = false;
        _requests.Retry(_clock.Now + 3_600_000_000);
        Assert.StartsWith(expected, _reply);
    }

    [Fact]
    public void No_copy_follows_a_refusal()
    {
        _requests.Retry(_clock.Now);
        _requests.Retry(_clock.Now + 1_000_000);
        _requests.OnReply(new AdminReply(_sent[0].Number, Refusal));
        _requests.Retry(_clock.Now + 2_000_000);
        Assert.Equal((2, null), (_sent.Count, _reply));
    }

    void IBatchOwner.Completed(CommandBatch batch) =>
        _reply = batch.ReplyTo(0).Kind == ReplyKind.Error ? Encoding.UTF8.GetString(batch.ReplyBytes(0)) : "OK";

    private bool Send(AdminRequest order)
    {
        if (_hasLeader) _sent.Add(order);
        return _hasLeader;
    }
}
