using System.Globalization;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>What clients and the command line see of the nodes' certificates.</summary>
[Trait("Tier", "3")]
public class CertificateScenarios(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [Trait("Guarantee", "G28")]
    public async Task Clients_see_no_error_while_every_node_takes_up_a_renewed_certificate(int count)
    {
        using var folder = new Folder();
        Certificates.Issue(folder.Path, days: 90);
        using var cluster = new EncryptedNodes(folder.Path, count);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await cluster.AreMembersAsync();
            await using var load = new CountingLoad([.. cluster.All.Select(node => node.RespPort)]);
            for (int round = 1; round <= Scale.Rounds; round++)
            {
                await load.MoreAsync(100);
                Certificates.Issue(folder.Path, days: 90 + round);
                foreach (var node in cluster.All)
                    await Poll.UntilAsync($"{node.Name} has the new certificate", () => node.Log.Find(0, "was renewed").Length >= round);
                await cluster.IsWholeUnderLoadAsync();
                await cluster.AreMembersAsync();
            }

            await load.MoreAsync(100);
            await load.StopAsync();
            Assert.Equal(0, load.Closed);
            output.WriteLine($"{load.Acknowledged} rounds without an error");
            Assert.All(cluster.All, node => Assert.Empty(node.Log.Find(0, "new ActorSystem")));
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    public async Task Two_nodes_serve_beside_one_with_an_expired_certificate_which_returns_when_it_is_renewed()
    {
        using var folder = new Folder();
        string at = folder.Path;
        IssueForThird(days: 90);

        // A new node refuses to start with an expired certificate in cluster.tls, but not with one in Akka's own settings.
        using var cluster = new EncryptedNodes(at, 3, $"akka.remote.dot-netty.tcp.ssl.certificate.path={at}/third.pem");
        var (third, others) = (cluster.All[2], cluster.All[..2]);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await cluster.AreMembersAsync();
            await third.KillAsync();
            await cluster.IsLedByTheLivingAsync();
            IssueForThird(days: 0);
            await using var load = new CountingLoad([.. others.Select(node => node.RespPort)]);
            third.Start();
            foreach (var node in others) await Poll.UntilAsync($"{node.Name} says why", () => Refusals(node).Length > 0);
            await load.MoreAsync(2000);

            IssueForThird(days: 80);
            await third.Process!.ReadyAsync();
            await cluster.IsWholeUnderLoadAsync();
            await load.StopAsync();
            output.WriteLine($"longest pause: {load.LongestPause.TotalMilliseconds:F0} ms");
            Assert.Equal(0, load.Closed);
            Assert.All(others, node => Assert.Single(Refusals(node)));
            Assert.All(others, node => Assert.Empty(node.Log.Find(0, "new ActorSystem")));
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }

        static string[] Refusals(Member node) => node.Log.Find(0, "its certificate is refused: it has expired");

        void IssueForThird(int days)
        {
            Certificates.Issue(at, days);
            File.Move($"{at}/node.pem", $"{at}/third.pem", overwrite: true);
            Certificates.Issue(at, days: 90);
        }
    }

    [Fact]
    [Trait("Guarantee", "G28")]
    public async Task A_node_whose_certificate_expires_gives_up_its_shards_so_that_a_restarted_peer_serves_all()
    {
        using var folder = new Folder();
        string at = folder.Path;
        Certificates.Issue(at, days: 90);
        File.Copy($"{at}/node.pem", $"{at}/third.pem");
        using var cluster = new EncryptedNodes(at, 3, $"cluster.tls.certificate={at}/third.pem");
        // So that the third leads a shard.
        foreach (var node in cluster.All) node.OwnDefinitions.AddRange(["cluster.shards=3", "cluster.identity=cluster"]);
        var (second, third, sound) = (cluster.All[1], cluster.All[2], cluster.All[..2]);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await cluster.AreMembersAsync();
            Certificates.IssueExpiring(at, $"{at}/third.pem", TimeSpan.FromSeconds(8));
            await Poll.UntilAsync("the certificate has expired", () => third.Log.Find(0, "this node's certificate").Length > 1);
            await Poll.UntilAsync(
                "the others lead", async () => (await third.TopologyAsync()).NotLedBy([.. sound.Select(node => node.Name)]), Poll.Seldom);

            await second.KillAsync();
            await Poll.UntilAsync(
                "the first leads all", async () => (await third.TopologyAsync()).NotLedBy([cluster.All[0].Name]), Poll.Seldom);
            await second.StartAsync();
            await using var load = new CountingLoad([.. cluster.All.Select(node => node.RespPort)]);
            await Poll.UntilAsync("the second says why", () => second.Log.Find(0, "runs, but has no link with this node").Length > 0);
            await cluster.All[0].SparesAsync(second);
            await cluster.All[0].SparesAsync(third);
            await load.MoreAsync(100);
            await load.StopAsync();
            output.WriteLine($"longest pause: {load.LongestPause.TotalMilliseconds:F0} ms");
            Assert.Equal(0, load.Closed);
            Assert.All(cluster.All, node => Assert.Empty(node.Log.Find(0, "new ActorSystem")));

            // The first cannot join while the third is a member, whichever of the two leads the meta shard.
            await cluster.All[0].KillAsync();
            await cluster.All[0].StartAsync();
            await third.KillAsync();
            foreach (var witness in sound)
                await Poll.UntilAsync($"{witness.Name} sees both as up", async () =>
                    (await witness.TopologyAsync()).Nodes.Count(node => node.Status == "up") == 2 ? null : "not so", Poll.Seldom);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    public async Task A_running_node_trusts_an_authority_that_is_added_to_the_trust_file()
    {
        using Folder own = new(), other = new();
        Certificates.Issue(own.Path, days: 90);
        Certificates.Issue(other.Path, days: 90);
        string trustFile = $"{other.Path}/authority.pem";
        using var cluster = new EncryptedNodes(own.Path, 1);
        var node = cluster.All[0];
        node.Variables["SSL_CERT_FILE"] = trustFile;
        await node.StartAsync();
        await Poll.UntilAsync("the node warns", () => node.Log.Find(0, "does not trust the authority").Length > 0);

        await File.AppendAllTextAsync(trustFile, await File.ReadAllTextAsync($"{own.Path}/authority.pem"));
        await Poll.UntilAsync("the node trusts it", () => node.Log.Find(0, "now trusts the authority").Length > 0);
    }

    [Fact]
    public async Task Two_nodes_switch_TLS_off_without_errors_while_the_third_is_away()
    {
        using var folder = new Folder();
        Certificates.Issue(folder.Path, days: 90);
        using var cluster = new EncryptedNodes(folder.Path, 3);
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));

        using Member first = Plain(cluster.All[0]), second = Plain(cluster.All[1]);
        try
        {
            await Task.WhenAll(first.StartAsync(), second.StartAsync());
            await Poll.UntilAsync("both are up", async () =>
                (await first.TopologyAsync()).Nodes.Count(node => node.Status == "up") == 2 ? null : "not so", Poll.Seldom);
            Assert.Empty(first.Log.Find(0, " error "));
            Assert.Empty(second.Log.Find(0, " error "));
        }
        finally
        {
            output.WriteLine(first.Log.Tail());
        }

        static Member Plain(Member node) => new(node.Name, node.Folder, node.RemotingPort);
    }

    [Theory]
    [InlineData("DNS:other.example", "other.example", "")]
    [InlineData("DNS:cluster.internal", "", "mine.example")]
    [InlineData("IP:127.0.0.1", "", "mine.example")]
    public async Task The_command_line_speaks_only_to_a_certificate_with_the_expected_name(string name, string accepted, string refused)
    {
        using var folder = new Folder();
        string at = folder.Path;
        Certificates.Issue(at, days: 90);
        Shell.Run(
            "openssl", "req", "-x509", "-key", $"{at}/node.pem", "-subj", "/CN=node", "-addext", $"subjectAltName={name}",
            "-CA", $"{at}/authority.pem", "-CAkey", $"{at}/authority.key", "-out", $"{at}/named.pem");
        using var node = new Member(
            "node", $"{at}/data", 0, $"cluster.tls.certificate={at}/named.pem", $"cluster.tls.key={at}/node.pem", "cluster.resp.tls=on");
        await node.StartAsync();

        string https = $"https://127.0.0.1:{node.HttpPort}";
        string[][] verbs =
            [["level", "--at", $"tls://127.0.0.1:{node.RespPort}"], ["nodes", "--http", https], ["slot", "list", "--http", https]];
        foreach (string[] verb in verbs)
        {
            Assert.Equal("accepted", await AskAsync(accepted, verb));
            bool mayBeProxy = name == "IP:127.0.0.1" && verb.Contains(https);
            Assert.Matches(mayBeProxy ? "^accepted$" : "code 2 .*the certificate of 127.0.0.1 is for", await AskAsync(refused, verb));
        }

        Assert.Contains("is not trusted", Shell.Try(NodeProcess.DefaultProgram, ["sqlite", "ltx", $"{https}/app"]));

        // On a busy machine a verb may give up before it has an answer. The first verdict counts.
        async Task<string> AskAsync(string expected, string[] verb)
        {
            string[] command = [$"SSL_CERT_FILE={at}/authority.pem", $"CLUSTER_TLS_NAME={expected}", NodeProcess.DefaultProgram, .. verb];
            string? failure = null;
            await Poll.UntilAsync("a verdict on the certificate", () => Task.FromResult(
                (failure = Shell.Try("env", command))?.Contains("certificate") == false ? failure : null), Poll.ByProcess);
            return failure ?? "accepted";
        }
    }

    private sealed class EncryptedNodes : NodeGroup
    {
        public EncryptedNodes(string folder, int count, params string[] ofLast)
        {
            int[] ports = [.. Enumerable.Range(0, count).Select(_ => Ports.Take())];

            // A busy machine must not cause an election or a timeout, so that any error is due to the renewal.
            string[] common =
            [
                Certificates.SeedNodes(ports), $"cluster.bootstrap-expect={count}", $"cluster.secret-file={folder}/secret",
                $"cluster.tls.certificate={folder}/node.pem", "cluster.election-timeout=2s", "cluster.write-timeout=15s",
            ];
            All = [.. ports.Select((port, i) =>
                new Member($"node-{i + 1}", Path.Combine(folder, $"{i + 1}"), port, i == count - 1 ? [.. common, .. ofLast] : common))];
            foreach (var node in All) node.Variables["SSL_CERT_FILE"] = Path.Combine(folder, "authority.pem");
        }
    }

    /// <summary>Each connection increments its own counter and reads it from the leader and from its node. It never retries.</summary>
    private sealed class CountingLoad : ClientLoad
    {
        private const int Connections = 9;

        private readonly int[] _counts = new int[Connections];

        public CountingLoad(int[] ports) : base(ports, TimeSpan.FromMilliseconds(10)) => Begin(Connections);

        public Task StopAsync() => EndAsync();

        protected override async Task RoundAsync(int connection, RespClient client)
        {
            string key = $"counter:{connection}", expected = (++_counts[connection]).ToString(CultureInfo.InvariantCulture);
            await client.SendAsync([["INCR", key], ["GET", key], ["READONLY"], ["GET", key], ["READWRITE"]]);
            var replies = await client.ReceiveAsync(5);
            Assert.All(replies, reply => Assert.False(reply.Kind == ReplyKind.Error, reply.Text));
            Assert.Equal((expected, expected), (replies[0].Text, replies[1].Text));
            NoteAcknowledged();
        }
    }
}
