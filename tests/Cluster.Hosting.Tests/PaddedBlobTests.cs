using System.Text.Json;
using Xunit;

namespace Cluster.Hosting.Tests;

public class PaddedBlobTests
{
    [Fact]
    public async Task A_strict_decoder_reads_a_blob_of_Hrana_2_if_the_node_pads_Base64()
    {
        const string Request = """{"requests": [{"type": "execute", "stmt": {"sql": "SELECT x'01'"}}]}""";
        await using var node = await ClusterNode.StartAsync(options =>
        {
            options.Settings["cluster.sqlite.pad-base64"] = "on";
            options.Settings["cluster.write-timeout"] = "60s";
        });
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = node.HttpAddress };
        using var created = await http.PutAsync("/api/sqlite/app", null);
        created.EnsureSuccessStatusCode();

        using var reply = await http.PostAsync("/api/sqlite/app/v2/pipeline", new StringContent(Request));
        var response = JsonElement.Parse(await reply.Content.ReadAsStringAsync()).GetProperty("results")[0].GetProperty("response");
        var cell = response.GetProperty("result").GetProperty("rows")[0][0];
        Assert.Equal([1], Convert.FromBase64String(cell.GetProperty("base64").GetString()!));
    }
}
