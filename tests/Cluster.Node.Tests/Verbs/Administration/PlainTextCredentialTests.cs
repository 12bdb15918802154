using System.Net;
using System.Net.Sockets;
using Cluster.Node.Verbs.Administration;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Administration;

public sealed class PlainTextCredentialTests
{
    [Theory]
    [InlineData("http://node.invalid", HttpStatusCode.OK, "none none")]
    [InlineData("http://node.invalid", HttpStatusCode.Forbidden, "none none")]
    [InlineData("http://node.invalid", HttpStatusCode.Unauthorized, "none Basic Basic")]
    [InlineData("https://node.invalid", HttpStatusCode.OK, "Basic Basic")]
    [InlineData("http://127.0.0.1", HttpStatusCode.OK, "Basic Basic")]
    public async Task Credentials_leave_the_machine_in_plain_text_only_after_a_challenge(string url, HttpStatusCode anonymous, string sent)
    {
        var recorder = new Recorder(anonymous);
        using var client = new HttpClient(new CredentialsHandler(recorder, name => name == AdminClient.PasswordVariable ? "p" : null));
        for (int i = 0; i < 2; i++) (await client.PostAsync(url, new StringContent("{}"))).Dispose();
        Assert.Equal(sent, string.Join(' ', recorder.Schemes));
    }

    [Theory]
    [InlineData("p\r\n", "p")]
    [InlineData(" p \n", " p ")]
    public void A_password_loses_only_its_line_ending(string variable, string sent) => Assert.Equal(sent, AdminClient.PasswordIn(variable));

    [Fact]
    public async Task The_search_for_the_client_port_shows_no_password_to_an_HTTP_port()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var server = await listener.AcceptTcpClientAsync();
        await server.GetStream().WriteAsync("HTTP/1.1 400 Bad Request\r\n"u8.ToArray());
        using (var channel = new RespChannel(client.GetStream())) Assert.False(AdminClient.TrySignIn(channel, null, "hunter2"));

        using var received = new StreamReader(server.GetStream());
        Assert.Equal("*1\r\n$4\r\nPING\r\n", await received.ReadToEndAsync());
    }

    private sealed class Recorder(HttpStatusCode anonymous) : HttpMessageHandler
    {
        public List<string> Schemes { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Schemes.Add(request.Headers.Authorization?.Scheme ?? "none");
            return Task.FromResult(new HttpResponseMessage(request.Headers.Authorization is null ? anonymous : HttpStatusCode.OK));
        }
    }
}
