using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>The ports of the nodes, reached over TLS with what the operator has kept. No partition affects this process.</summary>
internal sealed class Administrator : IDisposable
{
    public const int RespPort = 7379, HttpPort = 8379, SentinelPort = 26379;

    /// <summary>Longer than write-timeout, so that a working node replies first.</summary>
    private static readonly TimeSpan ReplyLimit = TimeSpan.FromSeconds(7);

    private readonly Site _site;
    private readonly Lazy<HttpClient> _http;

    public Administrator(Site site)
    {
        _site = site;
        _http = new(() => new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = ConnectByNameAsync,
        })
        {
            Timeout = ReplyLimit,
        });
    }

    public string Password => File.ReadAllText(Path.Combine(_site.Keep, "admin.password")).Trim();

    /// <summary>Not signed in.</summary>
    public Task<RespClient> DialAsync(NodeMachine node, int port = RespPort, TimeSpan? limit = null) => RespClient.ConnectAsync(
        new IPEndPoint(IPAddress.Parse(node.Machine.Address), port), Trust.Of(_site.Authority, node.Name), limit ?? ReplyLimit);

    public async Task<RespClient> ConnectAsync(NodeMachine node) => await (await DialAsync(node)).SignInAsync("admin", Password);

    public async Task<Reply> CallAsync(NodeMachine node, params string[] command)
    {
        using var client = await ConnectAsync(node);
        return await client.CallAsync(command);
    }

    public Task<HttpResponseMessage> GetAsync(NodeMachine node, string path) => SendAsync(node, $"GET {path}", $"admin:{Password}");

    /// <param name="line">A method and a path.</param>
    /// <param name="credentials">USER:PASSWORD, or null.</param>
    public async Task<HttpResponseMessage> SendAsync(NodeMachine node, string line, string? credentials, string? body = null)
    {
        string[] words = line.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(words[0]), $"https://{node.Name}:{HttpPort}{words[1]}");
        if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        if (credentials is not null)
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials)));
        return await _http.Value.SendAsync(request);
    }

    public async Task<string> TextAsync(NodeMachine node, string path)
    {
        using var reply = await GetAsync(node, path);
        return await reply.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    public async Task<string> PostAsync(NodeMachine node, string path, string body)
    {
        using var reply = await SendAsync(node, $"POST {path}", $"admin:{Password}", body);
        string text = await reply.Content.ReadAsStringAsync();
        return reply.IsSuccessStatusCode ? text : throw new IOException($"POST {path}: {(int)reply.StatusCode} {text}");
    }

    public Task<Status> StatusAsync(NodeMachine node) => JsonAsync<Status>(node, "/api/status");

    public Task<TopologyDocument> TopologyAsync(NodeMachine node) => JsonAsync<TopologyDocument>(node, "/api/topology");

    /// <summary>Each sample by its name with its labels.</summary>
    public async Task<Dictionary<string, double>> MetricsAsync(NodeMachine node) => (await TextAsync(node, "/metrics"))
        .Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '#')
        .ToDictionary(
            line => line[..line.LastIndexOf(' ')],
            line => double.TryParse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture, out double value) ? value : double.NaN);

    /// <summary>Writes to hash slots in all shards. Returns the first failure, or null.</summary>
    public async Task<string?> TryWriteAsync(NodeMachine node)
    {
        const int Ranges = 8;
        try
        {
            using var client = await ConnectAsync(node);
            await client.SendAsync(
                Enumerable.Range(0, Ranges).Select(range => (string[])["SET", $"probe:{Keys.TagOf(range, Ranges)}", "1"]));
            return (await client.ReceiveAsync(Ranges)).Where(reply => !reply.IsOk).Select(reply => reply.ToString()).FirstOrDefault();
        }
        catch (Exception failure) when (IsOutOfReach(failure))
        {
            return failure.Message;
        }
    }

    public static bool IsOutOfReach(Exception failure) =>
        failure is HttpRequestException or IOException or SocketException or OperationCanceledException or TimeoutException;

    public void Dispose()
    {
        if (_http.IsValueCreated) _http.Value.Dispose();
    }

    private async Task<T> JsonAsync<T>(NodeMachine node, string path)
    {
        using var reply = await GetAsync(node, path);
        return await reply.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<T>() ?? throw new IOException($"{path} is empty");
    }

    private async ValueTask<Stream> ConnectByNameAsync(SocketsHttpConnectionContext context, CancellationToken cancel)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            string address = _site.Servers.Single(server => server.Name == context.DnsEndPoint.Host).Machine.Address;
            await socket.ConnectAsync(IPAddress.Parse(address), context.DnsEndPoint.Port, cancel);
            // The file changes with the authority, so each connection reads it.
            var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await stream.AuthenticateAsClientAsync(Trust.Of(_site.Authority, context.DnsEndPoint.Host), cancel);
            return stream;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
