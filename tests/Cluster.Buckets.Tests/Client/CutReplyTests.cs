using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Cluster.Buckets.Tests.Client;

/// <summary>A server on loopback sends the replies of a script, and breaks some of them off.</summary>
public sealed class CutReplyTests : IDisposable
{
    private const string Plan = "{}\n";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly DocumentStore _store;

    public CutReplyTests()
    {
        _listener.Start();
        _store = DocumentStore.Connect($"{_listener.LocalEndpoint}", "shop");
    }

    private DocumentCollection<Row> Rows => _store.Collection<Row>();

    public void Dispose()
    {
        _store.Dispose();
        _listener.Dispose();
    }

    [Fact]
    public async Task A_stream_goes_on_with_a_reply_that_begins_with_the_same_documents()
    {
        var served = ServeAsync(Cut(1, 2), Whole(Plan), Cut(1), Whole(Plan), Whole(Lines(1, 2, 4)));
        Assert.Equal([1, 2, 4], await Rows.AsAsyncEnumerable().Select(row => row.Id).ToListAsync());
        await served;
    }

    [Fact]
    public async Task A_stream_fails_instead_of_mixing_two_states()
    {
        var served = ServeAsync(Cut(1, 2), Whole(Plan), Whole(Lines(2, 3, 4)));
        var failure = await Assert.ThrowsAsync<BucketException>(async () => await Rows.AsAsyncEnumerable().ToListAsync());
        Assert.Equal(BucketError.Unavailable, failure.Error);
        await served;
    }

    [Fact]
    public async Task A_list_is_read_again_if_its_documents_have_changed()
    {
        var served = ServeAsync(Cut(1, 2), Whole(Plan), Whole(Lines(2)), Whole(Lines(2, 3)));
        Assert.Equal([new(2), new(3)], await Rows.ToListAsync());
        await served;
    }

    [Fact]
    public async Task A_refusal_after_the_first_documents_is_reported_with_its_reason()
    {
        var served = ServeAsync(Cut(1), Whole("{\"error\":\"no\",\"code\":\"InvalidInput\",\"documentId\":7}\n", status: 400));
        var refusal = await Assert.ThrowsAsync<BucketException>(() => Rows.ToListAsync());
        Assert.Equal((BucketError.InvalidInput, new BsonInt32(7)), (refusal.Error, refusal.DocumentId));
        await served;
    }

    private static string Lines(params int[] ids) => string.Concat(ids.Select(id => $"{{\"_id\":{id}}}\n"));

    private static string Whole(string body, int status = 200) =>
        $"HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {body.Length}\r\n\r\n{body}";

    private static string Cut(params int[] ids) => Whole(Lines([.. ids, 99]))[..^4];

    private async Task ServeAsync(params string[] replies)
    {
        foreach (string reply in replies)
        {
            using var client = await _listener.AcceptTcpClientAsync();
            using var request = new StreamReader(client.GetStream());
            int length = 0;
            while (await request.ReadLineAsync() is [_, ..] header)
                if (header.Split(": ") is ["Content-Length", var digits]) length = int.Parse(digits);
            await request.ReadBlockAsync(new char[length]);
            await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes(reply));
        }
    }

    private sealed record Row(int Id);
}
