using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Requests;
using Cluster.Server.Hosting.Network;
using Xunit;

namespace Cluster.Server.Tests.Hosting.Network;

public sealed class LinkListenerTests
{
    /// <summary>Kestrel logs any exception of a flush with its stack trace.</summary>
    [Fact]
    public async Task A_reply_to_a_request_that_was_given_up_ends_without_an_exception()
    {
        var links = new LinkDirectory();
        await using var listener = new LinkListener(links);
        using var stream = new RequestStream(new PeerRequests(_ => false), id: -1);
        Assert.True(links.Accept!(stream));
        await using var connection = (await listener.AcceptAsync())!;
        var output = connection.Transport.Output;
        Assert.False((await output.WriteAsync(new byte[1])).IsCompleted);

        var waiting = output.WriteAsync(new byte[RequestStream.WindowBytes]);
        stream.Close();
        Assert.True((await waiting).IsCompleted);
        Assert.True((await output.WriteAsync(new byte[1])).IsCompleted);
    }
}
