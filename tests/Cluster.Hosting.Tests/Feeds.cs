using Cluster.Feed;
using Xunit;

namespace Cluster.Hosting.Tests;

internal static class Feeds
{
    /// <summary>A slot that is read from its position, on all shards.</summary>
    public static async Task CreateConsumerSlotAsync(this ClusterNode node, string name)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var reply = await http.PostAsync(new Uri(node.HttpAddress, $"api/slots/{name}?kind=consumer"), content: null);
        Assert.True(reply.IsSuccessStatusCode, await reply.Content.ReadAsStringAsync());
    }

    /// <summary>All batches through the writes that are acknowledged now.</summary>
    public static async Task<List<FeedBatch>> ReadUntilNowAsync(this ClusterNode node, string slot, string? cursor = null)
    {
        using var deadline = new CancellationTokenSource(Client.Patience);
        using var feed = node.Feed(slot, takesEdits: true);
        return await feed.ReadAsync(cursor, FeedRange.UntilNow, deadline.Token).ToListAsync();
    }

    /// <summary>All batches through a change of the key "end".</summary>
    public static async Task<List<FeedBatch>> ReadToEndAsync(this ClusterNode node, string slot, CancellationToken cancellation)
    {
        using var feed = node.Feed(slot, takesEdits: true);
        List<FeedBatch> batches = [];
        await foreach (var batch in feed.ReadAsync(cancellationToken: cancellation))
        {
            batches.Add(batch);
            if (batch.Changes.Any(change => change.Key.Span.SequenceEqual("end"u8))) break;
        }

        return batches;
    }

    public static async Task ConfirmAsync(this ClusterNode node, string slot, FeedBatch batch)
    {
        using var feed = node.Feed(slot);
        await feed.ConfirmAsync(batch.Cursor);
    }

    public static async Task<FeedError> RefusalAsync(this ClusterNode node, string slot, string? cursor = null) =>
        (await Assert.ThrowsAsync<FeedException>(() => node.ReadUntilNowAsync(slot, cursor))).Error;

    public static string[] Texts(this IEnumerable<FeedBatch> batches) =>
        [.. batches.SelectMany(batch => batch.Changes).Select(change => $"{change}")];
}
