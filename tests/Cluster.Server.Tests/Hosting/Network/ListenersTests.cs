using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Remoting;
using Cluster.Actors.Tests.Peers.Requests;
using Cluster.Node.Verbs.Administration;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Hosting.Network;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Resources;
using Cluster.Server.Tests.Support;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Hosting.Network;

public class ListenersTests
{
    private static readonly string[] FreePorts = ["cluster.resp.port=0", "cluster.http.port=0"];

    private readonly NodeHealth _health = new();
    private readonly PeerClient _peers = new();
    private readonly RespServices _services =
        new(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions { Version = "1.2.3" });

    [Fact]
    public async Task Both_ports_answer_and_readiness_says_why_it_is_missing()
    {
        await using var listeners = await StartAsync("cluster.resp.port=0", "cluster.http.port=0");
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{listeners.HttpPort}") };

        Assert.Equal("live\n", await client.GetStringAsync("/health/live"));
        _health.NotReadyBecause = "waiting for node-2";
        var ready = await client.GetAsync("/health/ready");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Equal("not ready: waiting for node-2\n", await ready.Content.ReadAsStringAsync());
        _health.NotReadyBecause = null;
        Assert.Equal("ready\n", await client.GetStringAsync("/health/ready"));
        Assert.StartsWith("{\"epoch\":0,", await client.GetStringAsync("/api/topology"));
        Assert.Equal(HttpStatusCode.NotFound, (await client.GetAsync("/nothing")).StatusCode);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, (await client.PostAsync("/metrics", null)).StatusCode);

        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, listeners.RespPort);
        await socket.GetStream().WriteAsync("PING\r\nQUIT\r\n"u8.ToArray());
        using var reader = new StreamReader(socket.GetStream(), Encoding.ASCII);
        Assert.StartsWith("-LOADING", await reader.ReadLineAsync());
        Assert.Equal("+OK", await reader.ReadLineAsync());
        Assert.Null(await reader.ReadLineAsync());
    }

    [Fact]
    public async Task An_exposed_HTTP_port_requires_the_secret_except_for_health()
    {
        const string Secret = "#0123456789,\"abcdef";
        await using var listeners =
            await StartAsync("cluster.resp.port=0", "cluster.http.port=0", "cluster.http.host=0.0.0.0", $"cluster.secret={Secret}");
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{listeners.HttpPort}") };
        var refused = await client.GetAsync("/metrics");
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await client.GetAsync("/api/sqlite/app/ltx/0")).StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await client.DeleteAsync("/api/sqlite/app")).StatusCode);
        Assert.Equal(["Bearer", "Basic"], refused.Headers.WwwAuthenticate.Select(way => way.Scheme));
        Assert.Equal("live\n", await client.GetStringAsync("/health/live"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync("Bearer", Secret));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync("Basic", Convert.ToBase64String(Encoding.ASCII.GetBytes("anybody:" + Secret))));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync("Bearer", Secret + "0"));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync("Basic", "no*base64"));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync("Basic", Convert.ToBase64String(Encoding.ASCII.GetBytes(Secret))));

        async Task<HttpStatusCode> StatusAsync(string scheme, string parameter)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "/api/topology");
            request.Headers.Authorization = new AuthenticationHeaderValue(scheme, parameter);
            using var response = await client.SendAsync(request);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task A_port_that_stops_accepting_keeps_its_clients_until_the_end()
    {
        using TcpClient early = new(), late = new();
        var listeners = await StartAsync("cluster.resp.port=0", "cluster.http.port=0");
        await early.ConnectAsync(IPAddress.Loopback, listeners.RespPort);
        using var reader = new StreamReader(early.GetStream());
        await PingAsync();
        listeners.StopAcceptingClients();
        await Assert.ThrowsAsync<SocketException>(() => late.ConnectAsync(IPAddress.Loopback, listeners.RespPort));
        await PingAsync();
        await listeners.DisposeAsync();
        Assert.Null(await reader.ReadLineAsync());

        async Task PingAsync()
        {
            await early.GetStream().WriteAsync("PING\r\n"u8.ToArray());
            Assert.StartsWith("-LOADING", await reader.ReadLineAsync());
        }
    }

    [Fact]
    public async Task Commands_are_rejected_until_the_client_authenticates()
    {
        var services = new RespServices(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions { Version = "1.2.3" })
        {
            Access = new AccessControl(SharedSecrets.OfPasswords(["next", "former"]).Hashes),
        };
        await using var listeners = await StartAsync(services, SettingsLoader.Load([], FreePorts, null).Settings);
        (string Command, string Reply)[] talk =
        [
            ("PING", "-NOAUTH "), ("GET key", "-NOAUTH "), ("MULTI", "-NOAUTH "), ("HELLO 2", "-NOAUTH HELLO"),
            ("AUTH forme", "-WRONGPASS "), ("AUTH somebody former", "-WRONGPASS "), ("HELLO 3 AUTH default x", "-WRONGPASS "),
            ("AUTH former", "+OK"), ("PING", "-LOADING "), ("AUTH x", "-WRONGPASS "), ("PING", "-LOADING "), ("AUTH default next", "+OK"),
        ];
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, listeners.RespPort);
        using var reader = new StreamReader(socket.GetStream(), Encoding.ASCII);
        foreach (var (command, reply) in talk)
        {
            await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(command + "\r\n"));
            Assert.StartsWith(reply, await reader.ReadLineAsync());
        }
    }

    [Theory]
    [InlineData("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$60000000\r\n")]
    [InlineData("*1000000\r\n", "$4\r\nfill\r\n")]
    [InlineData("GET ", "and a line without an end ")]
    public async Task An_oversized_command_before_authentication_closes_the_connection(string begin, string more = "")
    {
        var services = new RespServices(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions { Version = "1.2.3" })
        {
            Access = new AccessControl(SharedSecrets.OfPasswords(["secret"]).Hashes),
        };
        await using var listeners = await StartAsync(services, SettingsLoader.Load([], FreePorts, null).Settings);
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, listeners.RespPort);
        using var reader = new StreamReader(socket.GetStream(), Encoding.ASCII);
        await socket.GetStream()
            .WriteAsync(
            Encoding.ASCII.GetBytes(
                begin + string.Concat(
                    Enumerable.Repeat(more, more.Length == 0 ? 0 : RespLimits.UnknownCommandBytesMax / more.Length + 1))));
        Assert.Equal("-ERR Protocol error: unauthenticated bulk length", await reader.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60)));
        Assert.Null(await reader.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60)));
    }

    [Fact]
    public async Task TLS_clients_see_a_renewed_certificate_without_a_restart()
    {
        using var folder = new TemporaryFolder();
        string file = Path.Combine(folder.Path, "node.pfx");
        var first = Issue(file);
        string[] definitions = ["cluster.resp.port=0", "cluster.http.port=0", "cluster.resp.tls=on", $"cluster.tls.certificate={file}"];
        var settings = SettingsLoader.Load([], definitions, null).Settings;
        var log = new LogSignals();
        using var certificate = new NodeCertificate(settings.Tls, log);
        await using var listeners = await StartAsync(_services, settings, certificate);
        Assert.Equal(first, await ShownAsync());
        var second = Issue(file);
        await log.Informed.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(second, await ShownAsync());

        // The command line uses TLS too, and rejects an untrusted certificate.
        var refusal = await Assert.ThrowsAsync<NodeRefusedException>(() =>
            AdminClient.OpenRespAsync($"tls://127.0.0.1:{listeners.RespPort}", "--at", CancellationToken.None));
        Assert.Contains("CLUSTER_AUTHORITY", refusal.Message, StringComparison.Ordinal);

        async Task<string> ShownAsync()
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(IPAddress.Loopback, listeners.RespPort);
            await using var stream = new SslStream(socket.GetStream(), false, static (_, _, _, _) => true);
            await stream.AuthenticateAsClientAsync("cluster.internal");
            await stream.WriteAsync("PING\r\n"u8.ToArray());
            using var reader = new StreamReader(stream, Encoding.ASCII);
            Assert.StartsWith("-LOADING", await reader.ReadLineAsync());
            return stream.RemoteCertificate!.GetCertHashString();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_HTTP_port_of_an_encrypting_node_offers_TLS_and_still_serves_plain_clients(bool hasTls)
    {
        using var folder = new TemporaryFolder();
        string file = Path.Combine(folder.Path, "node.pfx");
        Issue(file);
        string[] definitions = ["cluster.resp.port=0", "cluster.http.port=0", $"cluster.tls.certificate={file}"];
        var settings = SettingsLoader.Load([], definitions, null).Settings;
        using var certificate = new NodeCertificate(settings.Tls, NullLogger.Instance);
        _peers.Tls = hasTls ? new RemotingTls(() => certificate.Chain) { Roots = [certificate.Current] } : null;
        await using var listeners = await StartAsync(_services, settings);
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Current.Equals(shown);
        using var http = new HttpClient(handler);
        Assert.Equal("live\n", await ProbeAsync("http"));
        if (hasTls) Assert.Equal("live\n", await ProbeAsync("https"));
        else await Assert.ThrowsAsync<HttpRequestException>(() => ProbeAsync("https"));

        Task<string> ProbeAsync(string scheme) => http.GetStringAsync($"{scheme}://127.0.0.1:{listeners.HttpPort}/health/live");
    }

    [Fact]
    public async Task A_peer_is_asked_over_its_link_and_never_at_its_HTTP_port()
    {
        var settings = SettingsLoader.Load([], ["cluster.resp.port=0", "cluster.http.port=0"], null).Settings;
        await using var listeners = await StartAsync(_services, settings);
        var node = new NodeView(Guid.NewGuid(), "b", "", "", $"127.0.0.1:{listeners.HttpPort}", "", NodeStatus.Up);
        var peers = new PeerClient();
        using var client = peers.CreateClient(TimeSpan.FromMinutes(2));
        var near = peers.Links.Of(node.Id).Requests;
        using (new PieceWire(near, _peers.Links.Of(Guid.NewGuid()).Requests)) Assert.Equal("live\n", await AskAsync());
        Assert.True(PeerClient.WasNotSent(await Assert.ThrowsAsync<HttpRequestException>(AskAsync)));

        Task<string> AskAsync() => client.GetStringAsync(PeerClient.UrlOf(node, "/health/live"));
    }

    private static string Issue(string file)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=cluster.internal", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(30));
        File.WriteAllBytes(file + ".new", certificate.Export(X509ContentType.Pkcs12));
        File.Move(file + ".new", file, overwrite: true);
        return certificate.GetCertHashString();
    }

    [Fact]
    public async Task Metrics_are_lines_that_Prometheus_reads()
    {
        var shards = new FakeShards(2);
        _services.Backend = new RespBackend(shards.Router, shards.Directory);
        await using var listeners = await StartAsync("cluster.resp.port=0", "cluster.http.port=0");
        using var client = new HttpClient();
        var response = await client.GetAsync($"http://127.0.0.1:{listeners.HttpPort}/metrics");
        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", response.Content.Headers.ContentType!.ToString());
        var typed = new HashSet<string>();
        foreach (string line in (await response.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.StartsWith("# TYPE ", StringComparison.Ordinal)) Assert.True(typed.Add(line.Split(' ')[2]), $"declared twice: {line}");
            if (line.Split(' ') is ["#", "TYPE", var name, "histogram"])
                typed.UnionWith([$"{name}_bucket", $"{name}_sum", $"{name}_count"]);
            if (line[0] == '#') continue;
            Assert.Matches(@"^[a-z_]+(\{[a-z_]+=""[^""]*""(,[a-z_]+=""[^""]*"")?\})? -?[0-9][0-9.E+-]*$", line);
            Assert.Contains(line.Split('{', ' ')[0], typed);
        }

        Assert.Contains("cluster_shard_commit_lsn", typed);
        Assert.Contains("cluster_link_dropped_total", typed);
    }

    [Fact]
    public async Task The_registry_of_replicas_has_every_shard_also_before_anything_is_known_of_it()
    {
        await using var listeners = await StartAsync("cluster.resp.port=0", "cluster.http.port=0");
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{listeners.HttpPort}") };
        Assert.Equal("""{"node":"node-1","links":[],"shards":[]}""", await client.GetStringAsync("/replication"));
        var shards = new FakeShards(2);
        _services.Backend = new RespBackend(shards.Router, shards.Directory);
        string shard = """
            {"shard":#,"term":0,"leader":null,"view":"none","parked":false,"headLsn":0,"commitLsn":0,"safeReplayLsn":0,
            "commitHeldBy":null,"waitingBatches":0,"sessions":0,"elections":0,"leaderChanges":0,"transfers":0,"transfersFailed":0,
            "recordsCut":0,"replicas":[]}
            """.ReplaceLineEndings("");
        Assert.Equal(
            $$"""{"node":"node-1","links":[],"shards":[{{shard.Replace("#", "0")}},{{shard.Replace("#", "1")}}]}""",
            await client.GetStringAsync("/api/replication"));
    }

    [Theory]
    [InlineData("cluster.resp.port", "cluster.http.port")]
    [InlineData("cluster.http.port", "cluster.resp.port")]
    public async Task An_occupied_port_is_a_refusal_that_names_its_key(string occupied, string free)
    {
        var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        int port = ((IPEndPoint)other.LocalEndpoint).Port;
        var refusal = await Assert.ThrowsAsync<SettingsException>(() => StartAsync($"{occupied}={port}", $"{free}=0"));
        other.Stop();
        Assert.Equal($"{occupied}: 127.0.0.1:{port} is in use by another program", refusal.Message);
    }

    private Task<Listeners> StartAsync(params string[] definitions) =>
        StartAsync(_services, SettingsLoader.Load([], definitions, null).Settings);

    private Task<Listeners> StartAsync(RespServices resp, ClusterSettings settings, NodeCertificate? certificate = null) =>
        Listeners.StartAsync(settings, resp, ApiWiring.Create(resp, _health, _peers), _peers, NullLoggerFactory.Instance, certificate);
}
