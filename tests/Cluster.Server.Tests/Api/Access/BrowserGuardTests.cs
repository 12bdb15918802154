using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Server.Control.Health;
using Cluster.Server.Hosting.Network;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Api.Access;

public class BrowserGuardTests
{
    private const string Secret = "0123456789abcdef";
    private const string Browser = "|User-Agent: Mozilla/5.0|Accept-Language: en";

    private static readonly string[] Routes =
    [
        "POST /api/slots/s", "PUT /api/slots/s", "DELETE /api/slots/s", "OPTIONS /api/slots/s", "POST /api/archive/snapshot",
        "GET /api/feeds/s", "GET /api/topology", "GET /replication", "GET /metrics", "GET /api/archive/verify",
    ];

    [Theory]
    [InlineData("Host: 127.0.0.1:8379|Origin: http://other.example")]
    [InlineData("Host: 127.0.0.1:8379|Origin: http://other.example|Authorization: Bearer " + Secret)]
    [InlineData("Host: 127.0.0.1:8379|Origin: http://127.0.0.1:3000")]
    [InlineData("Host: 127.0.0.1:8379|Origin: null")]
    [InlineData("Host: 127.0.0.1:8379|Sec-Fetch-Site: cross-site|Sec-Fetch-Mode: no-cors|Sec-Fetch-Dest: image")]
    [InlineData("Host: other.example:8379" + Browser)]
    [InlineData("Host: other.example:8379|Origin: http://other.example:8379")]
    [InlineData("Host: other.example:8379|User-Agent: curl/8|Accept-Language:")]
    [InlineData("Host: other.example:8379|X-Forwarded-Host: localhost|Authorization: Bearer guess" + Browser)]
    [InlineData("Host: localhost.other.example" + Browser)]
    public async Task A_foreign_page_is_refused_on_every_route_but_health(string headers)
    {
        await using var listeners = await StartAsync();
        foreach (string route in Routes) Assert.Equal((route, "403"), (route, await StatusAsync(listeners, route, headers)));
        Assert.Equal("200", await StatusAsync(listeners, "GET /health/live", headers));
    }

    [Theory]
    [InlineData("Host: node-1.cluster.svc:8379|User-Agent: Prometheus/3.0")]
    [InlineData("Host: proxy.example|User-Agent: curl/8|X-Forwarded-For: 192.0.2.1")]
    [InlineData("Host: node-1:8379|User-Agent: Mozilla/5.0 PowerShell/7.4")]
    [InlineData("Host: localhost:9000|Origin: http://localhost:9000" + Browser)]
    [InlineData("Host: [::1]:8379|Origin: http://[::1]:8379" + Browser)]
    [InlineData("Host: Listed.example:8379" + Browser)]
    [InlineData("Host: 127.0.0.1:8379|Origin: http://listed.example" + Browser)]
    [InlineData("Host: 127.0.0.1:8379|Origin: http://proxy.example|X-Forwarded-Host: proxy.example" + Browser)]
    [InlineData("Host: proxy.example|Origin: https://proxy.example|Sec-Fetch-Site: same-origin|Sec-Fetch-Mode: cors" + Browser)]
    [InlineData("Host: proxy.example|Authorization: Bearer " + Secret + Browser)]
    [InlineData("Host: 127.0.0.1:8379|Sec-Fetch-Site: cross-site|Sec-Fetch-Mode: navigate|Sec-Fetch-Dest: document" + Browser)]
    public async Task Programs_proxies_and_the_operators_browser_are_served(string headers)
    {
        await using var listeners = await StartAsync();
        Assert.Equal("200", await StatusAsync(listeners, "GET /metrics", headers));
        Assert.Equal("200", await StatusAsync(listeners, "GET /api/topology", headers));
    }

    [Fact]
    public async Task A_browser_may_use_the_name_of_the_machine()
    {
        await using var listeners = await StartAsync();
        Assert.Equal("200", await StatusAsync(listeners, "GET /metrics", $"Host: {Dns.GetHostName().ToUpperInvariant()}:8379{Browser}"));
    }

    [Fact]
    public void An_allowed_host_with_a_scheme_or_port_is_refused_at_the_start()
    {
        var refusal = Assert.Throws<SettingsException>(() => SettingsLoader.Load([], ["cluster.http.allowed-hosts=[\"a:80\"]"], null));
        Assert.Contains("cluster.http.allowed-hosts", refusal.Message, StringComparison.Ordinal);
    }

    private static Task<Listeners> StartAsync()
    {
        string[] definitions =
            ["cluster.resp.port=0", "cluster.http.port=0", $"cluster.secret={Secret}", "cluster.http.allowed-hosts=[\"listed.example\"]"];
        var settings = SettingsLoader.Load([], definitions, null).Settings;
        var services = new RespServices(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions { Version = "1.2.3" });
        var peers = new PeerClient();
        var api = ApiWiring.Create(services, new NodeHealth(), peers);
        return Listeners.StartAsync(settings, services, api, peers, NullLoggerFactory.Instance);
    }

    private static async Task<string> StatusAsync(Listeners listeners, string route, string headers)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, listeners.HttpPort);
        string request = $"{route} HTTP/1.1|{headers}|Content-Length: 0||".Replace("|", "\r\n", StringComparison.Ordinal);
        await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request));
        using var reader = new StreamReader(socket.GetStream(), Encoding.ASCII);
        return (await reader.ReadLineAsync())!.Split(' ')[1];
    }
}
