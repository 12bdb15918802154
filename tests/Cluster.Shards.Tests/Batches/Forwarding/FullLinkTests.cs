using System.Text;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

/// <summary>ForwardSender.F1. One large write fills the link, and a second one of the same connection waits for room.</summary>
public sealed class FullLinkTests : ForwardStreamFixture
{
    public FullLinkTests()
    {
        Leads(Leader, 1);
        var large = CommandBatch.Rent();
        large.Owner = Caller;
        large.Add(CommandKind.Set, "large"u8, new byte[900_000]);
        Sender.Enqueue(large);
        Submit("waiting");
    }

    private string[] Sent => [.. Link.Sent.Select(sent => Encoding.ASCII.GetString(((ForwardRequest)sent.Message).Batch.Key(0)))];

    [Fact]
    public void A_read_of_another_connection_passes_the_waiting_write()
    {
        var reader = new Owner();
        SubmitRead("first", reader);
        SubmitRead("second", reader);
        Assert.Equal(["large", "first", "second"], Sent);
        DeliverAll();
        Assert.Equal(["first=OK", "second=OK"], reader.Completed);
    }

    [Fact]
    public void A_read_stays_behind_a_waiting_write_of_its_own_connection_and_writes_keep_their_order()
    {
        var other = new Owner();
        SubmitRead("own", Caller);
        Enqueue("write", CommandKind.Set, other);
        SubmitRead("after", other);
        Assert.Equal(["large"], Sent);

        ((ForwardRequest)Link.Sent[0].Message).Release();
        Link.Sent.Clear();
        Sender.Tick(now: 0);
        Assert.Equal(["waiting", "own", "write", "after"], Sent);
    }
}
