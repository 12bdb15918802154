using System.Net;
using System.Text;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Xunit;

namespace Cluster.Scenarios.Buckets;

[Trait("Tier", "2")]
public sealed class LostPageScenarios
{
    [Fact]
    public async Task A_bucket_whose_last_record_is_destroyed_is_named_by_a_definite_error_and_an_alarm()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var cluster = new GrowingCluster(nodes: 1, "cluster.segment-bytes=1MiB");
        var node = cluster.All[0];
        await node.StartAsync();
        await FillAsync("before");
        byte[] noise = new byte[30_000];
        new Random(1).NextBytes(noise);
        string text = Convert.ToBase64String(noise), bucket = $"http://127.0.0.1:{node.HttpPort}/api/buckets/shop";
        using var body = new StringContent($$"""{"documents": [{"_id": 1, "text": "{{text}}"}]}""");
        (await http.PostAsync(bucket + "/insert", body)).EnsureSuccessStatusCode();
        await FillAsync("after");
        await node.StopAsync();

        Directory.Delete(Path.Combine(node.Folder, "buckets"), recursive: true);
        byte[] piece = Encoding.ASCII.GetBytes(text[20_000..20_016]);
        var (path, offset) = Directory.GetFiles(Path.Combine(node.Folder, "shard-0000"), "wal-*")
            .Select(path => (path, File.ReadAllBytes(path).AsSpan().IndexOf(piece))).Single(hit => hit.Item2 >= 0);
        using (var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write)) RandomAccess.Write(file, new byte[8], offset);
        await node.StartAsync();

        const string Cause = "shop: a stored page is damaged";
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        var reply = await http.GetAsync(bucket + "/documents/1");
        while (reply.StatusCode == HttpStatusCode.ServiceUnavailable) reply = await http.GetAsync(bucket + "/documents/1", patience.Token);
        Assert.Equal(HttpStatusCode.UnprocessableEntity, reply.StatusCode);
        Assert.Contains(Cause, await reply.Content.ReadAsStringAsync());
        Assert.Contains(Cause, await http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/api/status"));

        // So that the bucket has a sealed segment of its own.
        async Task FillAsync(string prefix)
        {
            using var client = node.Connect();
            for (int i = 0; i < 20; i++) await client.AnswerAsync(["SET", $"{prefix}:{i}", new string('f', 300_000)]);
        }
    }
}
