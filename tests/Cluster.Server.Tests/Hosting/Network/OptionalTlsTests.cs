using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Cluster.Server.Hosting.Network;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Xunit;

namespace Cluster.Server.Tests.Hosting.Network;

public sealed class OptionalTlsTests
{
    [Fact]
    public async Task A_port_without_its_certificate_yet_closes_a_handshake_unanswered_and_serves_plain_HTTP()
    {
        var tls = new TlsHandshakeCallbackOptions { OnConnection = _ => throw new InvalidOperationException("there is no certificate") };
        ListenOptions port = null!;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, listen => OptionalTls.Use(port = listen, tls, hasCertificate: () => false)));
        await using var server = builder.Build();
        await server.StartAsync();

        using var client = new TcpClient();
        await client.ConnectAsync(port.IPEndPoint!);
        await using var secure = new SslStream(client.GetStream());
        await Assert.ThrowsAsync<IOException>(() => secure.AuthenticateAsClientAsync("cluster.internal"));

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync($"http://{port.IPEndPoint}/")).StatusCode);
    }
}
