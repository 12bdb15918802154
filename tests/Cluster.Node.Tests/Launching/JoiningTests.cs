using Cluster.Actors.Peers.Security;
using Cluster.Scenarios.Harness;
using Cluster.Server.Api.Joining;
using Cluster.Shards.Topology.Bootstrap;
using Xunit;

namespace Cluster.Node.Tests.Launching;

[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class JoiningTests : IDisposable
{
    private static readonly string[] Listen = ["start", "--listen", "127.0.0.1"];

    private readonly StartedNode _first = new("first", Listen), _second = new("second", Listen);

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
    }

    [Fact]
    public async Task A_wrong_token_names_its_fault_and_forms_no_cluster_and_a_member_needs_no_token_any_more()
    {
        using var foreign = new StartedNode("foreign", Listen);
        await Task.WhenAll(_first.StartAsync(), foreign.StartAsync());
        string text = await _first.VerbAsync("token");
        var (token, other) = (JoinToken.Parse(text)!, JoinToken.Parse(await foreign.VerbAsync("token"))!);
        var secret = new SharedSecrets(File.ReadAllText(Path.Combine(_first.Data, "start", "secret")));
        string expired = JoinToken.Create(secret, token.Pin.ToArray(), DateTimeOffset.UtcNow.AddSeconds(-1), token.Addresses).Text;
        string forged = JoinToken.Create(new("a-guess-at-the-secret"), token.Pin.ToArray(), token.ExpiresAt, token.Addresses).Text;
        string misled = JoinToken.Create(secret, token.Pin.ToArray(), token.ExpiresAt, other.Addresses).Text;

        await _second.RefusesAsync("has expired", "--join", expired);
        await _second.RefusesAsync("mistyped or cut short", "--join", text[..^3]);
        await _second.RefusesAsync("the token is empty", "--join", "");
        await _second.RefusesAsync("or a readable file", "--join", text[1..]);
        Assert.DoesNotContain(text[1..], _second.Log);
        await _second.RefusesAsync("not made with this cluster's present secret", "--join", forged);
        await _second.RefusesAsync("belongs to another cluster than the token, so nothing was sent", "--join", misled);
        Assert.DoesNotContain("(token)", foreign.Log);
        Assert.Contains("has expired", await PostAsync(expired));
        Assert.Equal(["node.lock"], Directory.GetFileSystemEntries(_second.Data).Select(Path.GetFileName));

        string file = Path.Combine(_second.Data, "..", "token");
        File.WriteAllText(file, text + "\r\n", System.Text.Encoding.Unicode);
        await _second.StartAsync(("CLUSTER_JOIN", file));
        await _second.StopAsync();
        File.Delete(file);
        _second.More = ["--join", other.Text];
        await _second.StartAsync();
        await _second.StopAsync();
        Assert.Contains("the token is ignored", _second.Log);
        _second.More = [];
        await _second.StartAsync(("CLUSTER_JOIN", file));
        await _second.StopAsync();
        _second.More = ["--join", expired];
        await _second.StartAsync();
        Assert.Equal(["first", "second"], (await _second.StatusAsync(status => status.Nodes.Length > 1)).Nodes.Select(node => node.Name));

        await foreign.StopAsync();
        await foreign.RefusesAsync("belongs to another cluster than the token", "--join", text);
    }

    /// <summary>With the earlier authority, only its secret differs.</summary>
    [Fact]
    public async Task An_empty_first_node_that_has_lost_its_disk_gives_way_to_its_cluster()
    {
        using var safe = new Folder();
        await _first.StartAsync();
        _second.More = ["--join", await _first.VerbAsync("token")];
        await _second.StartAsync();
        await Task.WhenAll(_first.StopAsync(), _second.StopAsync());
        string keep = Path.Combine(_first.Data, "keep"), kept = Path.Combine(safe.Path, "keep");
        Directory.Move(keep, kept);
        Directory.Delete(_first.Data, recursive: true);
        _first.More = ["--authority", kept];
        var alone = _first.Launch();
        await alone.ReadyAsync();

        _second.Launch();

        Assert.Equal(2, await alone.ExitCodeAsync());
        Assert.Contains("has created an empty cluster, but the one at 127.0.0.1 expects a member", _first.Log);
    }

    [Fact]
    public async Task A_kill_after_each_step_of_founding_and_joining_is_mended_by_the_same_line()
    {
        await KillAtEachAsync(
            _first, "admin.password.written", "admin.password.durable", "prometheus.password.durable", "archive.key.durable",
            "authority.key.durable", "authority.pem.durable", "first.conf.durable", "secret.durable", "member.conf.durable",
            "node.conf.durable", "access.json.durable");
        await KillOnceItHasAsync(_first, BootstrapFile.FileName);
        await _first.StartAsync();

        _second.More = ["--join", await _first.VerbAsync("token")];
        await KillAtEachAsync(_second, "first.conf.durable", "joined.durable");
        await _second.RefusesAsync("has begun to join a cluster");
        await KillAtEachAsync(
            _second, "secret.durable", "authority.pem.durable", "authority.key.durable", "member.conf.written", "member.conf.durable",
            "node.conf.durable", "access.json.durable");
        await KillOnceItHasAsync(_second, "node.state");
        await KillOnceItHasAsync(_second, BootstrapFile.FileName);
        await _second.StartAsync();

        Assert.Equal(StoredTopology.In(_first.Data)!.ClusterId, StoredTopology.In(_second.Data)!.ClusterId);
        Assert.Equal(["first", "second"], (await _second.StatusAsync(status => status.Nodes.Length > 1)).Nodes.Select(node => node.Name));
        string key = File.ReadAllText(Path.Combine(_first.Data, "keep", "archive.key"));
        string recipients = await _second.VerbAsync("config", "get", "archive.recipients");
        Assert.Contains($"{Cluster.ObjectStores.Age.AgeIdentity.Parse(key).Recipient}", recipients);
        using var admin = NodeProcess.Start(["nodes"],
        [
            ("XDG_DATA_HOME", Path.Combine(_second.Data, "..")), ("CLUSTER_USER", "admin"),
            ("CLUSTER_PASSWORD", File.ReadAllText(Path.Combine(_first.Data, "keep", "admin.password"))),
        ]);
        Assert.Equal(0, await admin.ExitCodeAsync());
    }

    private static async Task KillAtEachAsync(StartedNode node, params string[] points)
    {
        foreach (string point in points)
        {
            int code = await node.Launch(("CLUSTER_CRASH_POINT", point)).ExitCodeAsync();
            Assert.True(code == 137, $"{point}: code {code}: {node.Log}");
        }
    }

    private static async Task KillOnceItHasAsync(StartedNode node, string file)
    {
        var process = node.Launch();
        await Poll.UntilAsync($"{file} is written", () => File.Exists(Path.Combine(node.Data, file)));
        await process.KillAsync();
    }

    /// <summary>The node checks the time itself, whatever the clock of the one that joins says.</summary>
    private async Task<string> PostAsync(string token)
    {
        var authority = new Server.Resources.NodeAuthority(File.ReadAllText(Path.Combine(_first.Data, "keep", "authority.pem")), null);
        var transport = new SocketsHttpHandler { UseProxy = false };
        transport.SslOptions.CertificateChainPolicy = Actors.Remoting.RemotingTls.PolicyOf(authority.Roots());
        using var client = new HttpClient(transport);
        using var body = new StringContent(ApiJson.Indented(new JoinRequest(token)));
        using var reply = await client.PostAsync($"https://127.0.0.1:{_first.HttpPort}{JoinEndpoint.Path}", body);
        return await reply.Content.ReadAsStringAsync();
    }
}
