using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Buckets;

internal static class BucketApi
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromMinutes(2) };

    /// <summary>Status 0: the node did not reply.</summary>
    /// <param name="request">The method, the path below /api/buckets and the body, with ' for ".</param>
    public static async Task<(int Status, string Body)> SendAsync(Member node, string request)
    {
        string[] parts = request.Replace('\'', '"').Split(' ', 3);
        var verbatim = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var url = new Uri($"http://127.0.0.1:{node.HttpPort}/api/buckets{parts[1]}", verbatim);
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), url);
        if (parts is [_, _, var body]) message.Content = new StringContent(body);
        try
        {
            using var reply = await Http.SendAsync(message);
            return ((int)reply.StatusCode, await reply.Content.ReadAsStringAsync());
        }
        catch (Exception e) when (e is HttpRequestException or System.Net.Sockets.SocketException)
        {
            return (0, e.Message);
        }
        catch (TaskCanceledException e)
        {
            throw new TimeoutException($"{node.Name} had not answered {request} by {DateTime.UtcNow:O}", e);
        }
    }

    /// <summary>Repeats an idempotent request until it has a definite reply.</summary>
    public static async Task<JsonElement[]> LinesAsync(Member node, string request)
    {
        (int Status, string Body) reply = (0, "");
        await Poll.UntilAsync(request, async () => (reply = await SendAsync(node, request)).Status is 0 or 503 or 504 ? reply.Body : null);
        Assert.True(reply.Status == 200, $"{request}: {reply}");
        return Lines(reply.Body);
    }

    public static JsonElement[] Lines(string body) =>
        [.. body.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line))];
}
