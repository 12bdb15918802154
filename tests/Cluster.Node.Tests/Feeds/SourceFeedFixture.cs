using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Cluster.Feed;
using Cluster.Node.Tests.Import;
using Cluster.Node.Tests.Support;
using Xunit;

namespace Cluster.Node.Tests.Feeds;

/// <summary>Gives each test one name for its database or bucket, and consumers that keep their cursors.</summary>
public abstract class SourceFeedFixture(RunningNode node) : MoveFixture(node)
{
    private static readonly HttpClient Client = new(new SocketsHttpHandler { UseProxy = false });

    private readonly Dictionary<FeedClient, string> _cursors = [];

    protected string Name { get; } = $"s{Guid.NewGuid():N}";

    protected static async Task<FeedException> RefusesAsync(string text, Func<Task> call)
    {
        var refusal = await Assert.ThrowsAsync<FeedException>(call);
        Assert.Equal(FeedError.Refused, refusal.Error);
        Assert.Contains(text, refusal.Message);
        return refusal;
    }

    protected async Task<JsonNode> SendAsync(HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, new Uri(Http, path));
        if (body is not null) request.Content = JsonContent.Create(body);
        using var reply = await Client.SendAsync(request);
        string text = await reply.Content.ReadAsStringAsync();
        Assert.True(reply.IsSuccessStatusCode, text);
        return JsonNode.Parse(text)!;
    }

    protected FeedClient Connect(FeedSource source, string suffix = "") => new(Name + suffix, [Http], new() { Source = source });

    /// <summary>Creates a slot, and reads its copy.</summary>
    protected async Task<FeedClient> FollowAsync(FeedSource source, string suffix = "")
    {
        var feed = Connect(source, suffix);
        await feed.CreateAsync();
        await ChangesAsync(feed);
        return feed;
    }

    protected string CursorOf(FeedClient feed) => _cursors[feed];

    protected async Task<List<FeedChange>> ChangesAsync(FeedClient feed, FeedRange range = FeedRange.All)
    {
        var batches = await feed.ReadAsync(_cursors.GetValueOrDefault(feed), range | FeedRange.UntilNow).ToListAsync();
        await feed.ConfirmAsync(_cursors[feed] = batches[^1].Cursor);
        return [.. batches.SelectMany(batch => batch.Changes)];
    }

    /// <summary>A plus says that the transaction goes on.</summary>
    protected async Task<string[]> ReadAsync(FeedClient feed, FeedRange range = FeedRange.All) =>
        [.. (await ChangesAsync(feed, range)).Select(change => $"{change}{(change.HasMore ? " +" : "")}")];
}
