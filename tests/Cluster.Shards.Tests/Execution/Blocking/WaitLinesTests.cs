using System.Runtime.InteropServices;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Host;
using Cluster.Shards.Replica;
using Cluster.Shards.Tests.Support;
using Xunit;
using static Cluster.Shards.Tests.Support.TestClient;

namespace Cluster.Shards.Tests.Execution.Blocking;

/// <summary>C23: whom a leader serves and wakes when waiters share some of their keys.</summary>
public sealed class WaitLinesTests : PartTestKit
{
    private readonly Dictionary<long, long> _tickets = [];
    private readonly BatchAppender _appender;
    private readonly WaitLines _lines;

    public WaitLinesTests()
    {
        Lead();
        Node.Advance(seconds: 0.3);
        _appender = new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.Quorum);
        var context = new ReplicaContext(0, Node.Services, Store, Core, Node, Node);
        var local = new ShardProxy(Node.Services, Node.Local, Node).Blocked;
        _appender.Watched.Lines = _lines = new WaitLines(context, Node.Services.Hybrid, local, () => false);
    }

    private IEnumerable<long> Woken => Node.Sent.Select(sent => sent.Message).OfType<WaitersWoken>().SelectMany(woken => woken.Ids);

    [Theory]
    [InlineData("rpush high a", true)]
    [InlineData("rpush high a b", false)]
    public void A_new_client_skips_a_key_only_if_all_its_elements_go_to_waiters(string push, bool skips)
    {
        Assert.Null(Try(1, "blpop high 0"));
        Run(push);
        Run("rpush low x");
        Assert.Equal(skips ? "*2 $3 low *1 $1 x" : null, Try(2, "blmpop 0 2 high low left count 2"));
    }

    [Fact]
    public void A_later_key_wakes_a_waiter_only_once_its_contended_key_is_empty()
    {
        Assert.Null(Try(1, "blpop high 0"));
        Run("rpush high a");
        Assert.Null(Try(2, "blpop high low 0"));
        Run("rpush low x");
        Assert.Equal([1], Woken);

        Assert.Equal("*2 $4 high $1 a", Try(1, "blpop high 0"));
        Assert.Equal([1, 2], Woken);
        Assert.Equal("*2 $3 low $1 x", Try(2, "blpop high low 0"));
    }

    [Fact]
    public void An_earlier_key_wakes_a_waiter_although_its_later_one_is_contended()
    {
        Assert.Null(Try(1, "blpop low 0"));
        Run("rpush low x");
        Assert.Null(Try(2, "blpop high low 0"));
        Run("rpush high a");
        Assert.Equal([1, 2], Woken);
    }

    [Fact]
    public void A_waiter_that_never_got_its_ticket_keeps_its_place()
    {
        Assert.Null(Try(1, "blpop high low 0"));
        _tickets.Clear();
        Run("rpush high a");
        Run("rpush low x y");
        Assert.Equal("*2 $4 high $1 a", Try(1, "blpop high low 0"));
    }

    [Fact]
    public void A_stalled_line_goes_on_when_its_first_waiter_leaves()
    {
        Assert.Null(Try(1, "blpop high 0"));
        Run("rpush high a");
        Assert.Null(Try(2, "blpop high low 0"));
        Assert.Null(Try(3, "blpop low 0"));
        Run("rpush low x");
        _lines.Leave(Second, 2);
        _lines.Settle();
        Assert.Equal([1, 3], Woken);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void A_new_consumer_passes_a_waiting_one_only_if_it_leaves_that_its_count(int entries, bool passes)
    {
        Run("xgroup create s g $ mkstream");
        Assert.Null(Try(1, "xreadgroup group g old count 2 block 0 streams s >"));
        for (int i = 0; i < entries; i++) Run("xadd s * f v");
        Assert.Equal(passes, Try(2, "xreadgroup group g new count 1 block 0 streams s >") is not null);
    }

    private static CommandBatch Call(string command)
    {
        var batch = CommandBatch.Rent();
        AddCall(batch, command.Split(' '));
        return batch;
    }

    private void Run(string command) => Evaluate(Call(command));

    /// <summary>Returns null if the waiter has to wait.</summary>
    private string? Try(long id, string command)
    {
        TryHeader[] header = [new(id, _tickets.GetValueOrDefault(id))];
        var batch = Batch(CommandKind.Call, MemoryMarshal.AsBytes(header.AsSpan()), Call(command).Value(0), CommandFlags.Try);
        batch.Owner = new ForwardOrigin(Second, shard: 0, stream: 1, Core.Term.Value, Self, Node);
        Evaluate(batch);
        if (!WaitReply.TryRead(batch, out var reply)) return Text(batch, 0);
        _tickets[id] = reply.Ticket;
        return null;
    }

    private void Evaluate(CommandBatch batch)
    {
        Assert.Equal(1, _appender.Evaluate(batch, Core.Term).Next);
        _lines.Settle();
    }
}
