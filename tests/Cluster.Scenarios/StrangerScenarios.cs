using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;
using static Cluster.Scenarios.Harness.Certificates;

namespace Cluster.Scenarios;

/// <summary>A node that fails authentication logs one line about it and does not disturb the cluster.</summary>
[Trait("Tier", "3")]
public class StrangerScenarios(ITestOutputHelper output)
{
    private const string Refusal = "set the same cluster.secret on both";

    [Fact]
    public async Task A_node_without_the_right_secret_is_rejected_and_disturbs_no_client()
    {
        using var cluster = ThreeNodes.Patient("cluster.secret=the-secret-of-these-three");
        using var folder = new Folder();
        using var without = new Member("node-4", Path.Combine(folder.Path, "4"), 0, cluster.SeedNodes);
        using var withAnother =
            new Member("node-5", Path.Combine(folder.Path, "5"), 0, cluster.SeedNodes, "cluster.secret=the-secret-of-somebody-else");
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await using (var load = cluster.Load("stranger"))
            {
                await load.MoreAsync(50);
                foreach (var stranger in (Member[])[without, withAnother])
                {
                    stranger.Start();
                    foreach (var node in (Member[])[stranger, .. cluster.All])
                        await Poll.UntilAsync($"{node.Name} says why", () => LinesOf(node, stranger).Length > 0);
                }

                await load.MoreAsync(200);
                var writes = await load.StopAsync();
                Assert.All(writes, write => Assert.Equal(WriteOutcome.Acknowledged, write.Outcome));
                Assert.Equal(0, load.Closed);
            }

            foreach (var stranger in (Member[])[without, withAnother])
            {
                await Poll.UntilAsync("it has logged every rejection", () => LinesOf(stranger, stranger).Length >= 3);
                Assert.Empty(stranger.Process!.Output);
                Assert.Equal(3, LinesOf(stranger, stranger).Length); // one per node that it contacted
                foreach (var node in cluster.All) output.WriteLine(Assert.Single(LinesOf(node, stranger)));
            }

            Assert.Equal(3, (await cluster.All[0].TopologyAsync()).Nodes.Length);
        }
        catch
        {
            output.WriteLine(cluster.Logs() + "\n\n" + without.Log.Tail() + "\n\n" + withAnother.Log.Tail());
            throw;
        }
    }

    [Fact]
    public async Task A_renewed_certificate_needs_no_restart_and_an_expired_one_is_rejected()
    {
        using var folder = new Folder();
        Issue(folder.Path, days: 90);
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        string[] common =
        [
            SeedNodes(ports), "cluster.bootstrap-expect=3", "cluster.election-timeout=1s", $"cluster.secret-file={folder.Path}/secret",
            $"cluster.tls.certificate={folder.Path}/node.pem",
        ];
        Member[] nodes = [.. ports.Select((port, i) => Trusting($"node-{i + 1}", Path.Combine(folder.Path, $"{i + 1}"), port, common))];
        try
        {
            await Task.WhenAll(nodes.Select(node => node.StartAsync()));
            int process = nodes[0].Process!.Id;
            Issue(folder.Path, days: 80);
            await Poll.UntilAsync(
                "a node shows the renewed certificate",
                () => nodes.Any(node => node.Process!.Errors.Any(line => line.Contains("was renewed", StringComparison.Ordinal))));
            using (var client = nodes[0].Connect())
                await Poll.UntilAsync(
                    "writes go on", async () => (await client.AnswerAsync("SET", "renewed", "1")).IsOk ? null : "refused");
            Assert.Equal(process, nodes[0].Process!.Id);
            Assert.True(nodes[0].Runs);

            // An expired certificate needs Akka's own settings, since a new node refuses to start with one in cluster.tls.
            Issue(folder.Path, days: 0);
            using var refused = Trusting("node-4", Path.Combine(folder.Path, "4"), 0, common);
            Assert.Equal(2, await refused.Start().ExitCodeAsync());
            output.WriteLine(
                Assert.Single(refused.Process!.Errors, line => line.Contains("node.pem expired at", StringComparison.Ordinal)));
            Shell.Run(
                "openssl", "pkcs12", "-export", "-in", $"{folder.Path}/node.pem", "-out", $"{folder.Path}/expired.pfx", "-passout",
                "pass:");
            Issue(folder.Path, days: 70);
            int port = Ports.Take();
            using var server = Trusting(
                "expired", Path.Combine(folder.Path, "5"), port, $"cluster.secret-file={folder.Path}/secret",
                "akka.remote.dot-netty.tcp.enable-ssl=on", $"akka.remote.dot-netty.tcp.ssl.certificate.path={folder.Path}/expired.pfx");
            await server.StartAsync();
            using var newcomer = Trusting(
                "newcomer", Path.Combine(folder.Path, "6"), 0, SeedNodes(port), $"cluster.secret-file={folder.Path}/secret",
                $"cluster.tls.certificate={folder.Path}/node.pem");
            newcomer.Start();
            await Poll.UntilAsync("the newcomer says why", () => newcomer.Process!.Errors.Any(IsRefusal));
            output.WriteLine(newcomer.Process!.Errors.First(IsRefusal));
            using (var client = server.Connect()) Assert.True((await client.AnswerAsync("SET", "undisturbed", "1")).IsOk);
            Assert.Single(newcomer.Process.Errors, IsRefusal);
        }
        catch
        {
            output.WriteLine(string.Join("\n\n", nodes.Select(node => node.Log.Tail())));
            throw;
        }
        finally
        {
            foreach (var node in nodes) node.Dispose();
        }

        Member Trusting(string name, string data, int port, params string[] definitions) =>
            new(name, data, port, definitions) { Variables = { ["SSL_CERT_FILE"] = Path.Combine(folder.Path, "authority.pem") } };

        static bool IsRefusal(string line) => line.Contains("its certificate is refused", StringComparison.Ordinal);
    }

    /// <summary>The node's log lines about the rejected peer. For that peer itself, its lines about all nodes.</summary>
    private static string[] LinesOf(Member node, Member stranger) =>
        [.. node.Process!.Errors.Where(line =>
            line.Contains(Refusal, StringComparison.Ordinal)
                && (node == stranger || line.Contains($":{stranger.RemotingPort}", StringComparison.Ordinal)))];
}
