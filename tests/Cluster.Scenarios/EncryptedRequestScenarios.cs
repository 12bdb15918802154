using System.Security.Cryptography.X509Certificates;
using Cluster.Scenarios.Buckets;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "3")]
public class EncryptedRequestScenarios
{
    [Fact]
    public async Task Nodes_ask_each_other_without_their_HTTP_ports()
    {
        using var folder = new Folder();
        string at = folder.Path;
        Certificates.Issue(at, days: 90);
        int[] ports = [Ports.Take(), Ports.Take()];
        string[] settings =
        [
            Certificates.SeedNodes(ports), "cluster.bootstrap-expect=2", "cluster.replicas=1",
            $"cluster.secret-file={at}/secret", $"cluster.tls.certificate={at}/node.pem", "cluster.write-timeout=20s",
            $"cluster.tls.authority={at}/authority.pem",
        ];
        using Member first = new("a", $"{at}/a", ports[0], settings), second = new("b", $"{at}/b", ports[1], settings);
        Member[] nodes = [first, second];
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        using var issued = X509Certificate2.CreateFromPem(await File.ReadAllTextAsync($"{at}/node.pem"));
        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { RemoteCertificateValidationCallback = (_, shown, _, _) => issued.Equals(shown) },
        });

        foreach (var node in nodes)
        {
            string api = $"https://127.0.0.1:{node.HttpPort}/api";
            await Poll.UntilAsync("the peer answers", async () =>
                await http.GetStringAsync($"{api}/status") + await http.GetStringAsync($"{api}/archive") is var text
                && (text.Contains("no answer") || text.Contains("silent")) ? text : null);
            await BucketApi.LinesAsync(node, $"PUT /b/documents/{node.Name} {{'pad':'{new string('x', 1 << 20)}'}}");
        }

        Assert.Equal(2, (await BucketApi.LinesAsync(first, "GET /b/documents")).Length);
        Assert.DoesNotContain(second.HttpPort, DialledPorts(first));
        Assert.DoesNotContain(first.HttpPort, DialledPorts(second));
        Assert.Contains(nodes.SelectMany(DialledPorts), ports.Contains);
    }

    /// <summary>The remote ports of the node's open connections.</summary>
    private static IEnumerable<int> DialledPorts(Member node)
    {
        string process = $"/proc/{node.Process!.Id}";
        var open = new DirectoryInfo($"{process}/fd").GetFileSystemInfos().Select(file => file.LinkTarget).ToHashSet();
        return Directory.GetFiles($"{process}/net", "tcp*").SelectMany(File.ReadLines)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(columns => open.Contains($"socket:[{columns[9]}]"))
            .Select(columns => Convert.ToInt32(columns[2][^4..], 16));
    }
}
