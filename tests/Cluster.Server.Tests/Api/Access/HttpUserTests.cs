using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json;
using Cluster.Node.Tests.Support;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Cluster.Server.Tests.Api.Access;

/// <summary>A node with one shard. Every user's password is `hunter2`.</summary>
public sealed class HttpUserTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new();
    private readonly LogLines _log = new();
    private NodeHost _node = null!;
    private LineClient _admin = null!;

    public async Task InitializeAsync()
    {
        string[] definitions = ["cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", "cluster.shards=1"];
        _node = new NodeHost(SettingsLoader.Load([], definitions, _folder.Path), TextWriter.Null, new LoggerFactory([_log]));
        await _node.StartAsync();
        var self = await _node.Ready.WaitAsync(Patience);
        (_http.BaseAddress, _admin) = (new Uri($"http://{self.Http}"), await LineClient.ConnectAsync(IPEndPoint.Parse(self.Resp)));
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        _admin.Dispose();
        await _node.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task An_anonymous_caller_gets_a_feed_only_while_the_default_user_has_all_rights()
    {
        await OkAsync("MSET open 1 secret 1");
        Assert.Equal(200, await StatusAsync(null, "POST /api/slots/f?kind=elements"));
        Assert.Contains("secret", await TextAsync(null, "GET /api/feeds/f?until=now"));

        await OkAsync("ACL SETUSER default resetkeys ~open");
        Assert.Equal(401, await StatusAsync(null, "GET /api/feeds/f?until=now"));
        Assert.Equal(401, await StatusAsync(null, "POST /api/slots/g?kind=elements"));
    }

    [Fact]
    public async Task A_feed_shows_only_readable_keys_and_ends_with_its_user()
    {
        await OkAsync("ACL SETUSER cdc on >hunter2 feed:* %R~a* %W~b* db=0");
        foreach (string beyond in new[] { "f?maxBytes=9999999999", "f?kind=archiver", "archive" })
            Assert.Equal(403, await StatusAsync("cdc", "POST /api/slots/" + beyond));
        Assert.Contains("needs the ACL rule http:admin", await TextAsync("cdc", "PUT /api/feeds/archive?cursor=any"));
        Assert.Equal(200, await StatusAsync("cdc", "POST /api/slots/f?kind=consumer"));
        await OkAsync("SELECT 1", "SET a0 x", "SELECT 0", "SET b0 x", "MSET a1 x b1 x a2 x b2 x", "SET a3 x");
        using var response = await SendAsync("cdc", "GET /api/feeds/f");
        using var feed = new StreamReader(await response.Content.ReadAsStreamAsync());
        var seen = new List<string>();
        while (seen is not [.., "a3"])
        {
            var line = JsonElement.Parse((await feed.ReadLineAsync().WaitAsync(Patience))!);
            if (line.TryGetProperty("key", out var key)) seen.Add(key + (line.TryGetProperty("more", out _) ? "+" : ""));
        }

        Assert.Equal(["a1+", "a2", "a3"], seen);
        Assert.Equal(":1", await _admin.CallAsync("ACL DELUSER cdc"));
        await Assert.ThrowsAnyAsync<IOException>(() => feed.ReadToEndAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task A_session_ends_with_its_user_its_password_or_a_sign_out_and_never_returns()
    {
        const string Create = "ACL SETUSER ops on >hunter2 http:view";
        await OkAsync(Create);
        Assert.Equal(401, await StatusAsync(null, "POST /api/session", """{"user":"ops","password":"wrong"}"""));
        Assert.Equal(400, await StatusAsync(null, "POST /api/session", "user=ops"));
        foreach (string? end in new[] { "ACL DELUSER ops", "ACL SETUSER ops off", "ACL SETUSER ops resetpass >other", null })
        {
            string reply = await TextAsync(null, "POST /api/session", """{"user":"ops","password":"hunter2"}""");
            _http.DefaultRequestHeaders.Authorization = new("Bearer", JsonElement.Parse(reply).GetProperty("token").GetString());
            Assert.Equal(
                """{"user":"ops","rights":["metrics","view","keys"],"readsOnlySomeKeys":true,"databases":16}""",
                await TextAsync(null, "GET /api/session"));
            await (end is null ? TextAsync(null, "DELETE /api/session") : _admin.CallAsync(end));
            await OkAsync(Create);
            Assert.Equal(401, await StatusAsync(null, "GET /api/session"));
        }
    }

    [Fact]
    public async Task A_user_of_one_bucket_neither_lists_nor_reads_another()
    {
        await OkAsync("ACL SETUSER shop on >hunter2 bucket:orders");
        Assert.Equal(200, await StatusAsync("shop", "POST /api/buckets/orders/documents", "{}"));
        Assert.Equal(200, await StatusAsync(null, "POST /api/buckets/wages/documents", "{}"));
        Assert.Equal("{\"buckets\":[\"orders\"]}\n", await TextAsync("shop", "GET /api/buckets"));
        Assert.Equal("the user shop lacks the ACL rule bucket-read:wages\n", await TextAsync("shop", "GET /api/buckets/wages/find"));
    }

    [Fact]
    public async Task Administration_on_both_ports_is_logged_with_its_user_and_without_passwords()
    {
        await OkAsync("ACL SETUSER ops on >hunter2 ~* +@all", "AUTH ops hunter2", "SET k v");
        string[] commands =
            ["ACL SETUSER x hunter2", "CONFIG SET hz 5 requirepass hunter2", "CONFIG SET requirpass hunter2", "MULTI", "FLUSHALL", "EXEC"];
        foreach (string command in commands) await _admin.CallAsync(command);
        await TextAsync("ops", "POST /api/slots/f");
        await TextAsync("ops", "GET /api/slots"); // It shares the connection, so the request before it has been logged.
        Assert.Equal(
            [
                "default: ACL SETUSER ops on (redacted) ~* +@all", "ops: ACL SETUSER x (redacted)",
                "ops: CONFIG SET hz 5 requirepass (redacted)", "ops: CONFIG SET requirpass (redacted)", "ops: FLUSHALL",
                "ops: POST /api/slots/f (HTTP 200)",
            ],
            _log.Lines.Select(line => line.Split(' ', 5)).Where(words => words[0] == "user").Select(words => $"{words[1]}: {words[4]}"));
    }

    private async Task OkAsync(params string[] commands)
    {
        foreach (string command in commands) Assert.Equal("+OK", await _admin.CallAsync(command));
    }

    private async Task<int> StatusAsync(string? user, string line, string body = "") => (int)(await SendAsync(user, line, body)).StatusCode;

    private async Task<string> TextAsync(string? user, string line, string body = "") =>
        await (await SendAsync(user, line, body)).Content.ReadAsStringAsync();

    private Task<HttpResponseMessage> SendAsync(string? user, string line, string body = "")
    {
        var request = new HttpRequestMessage(new(line.Split(' ')[0]), line.Split(' ')[1]) { Content = new StringContent(body) };
        if (user is not null)
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:hunter2")));
        return _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private sealed class LogLines : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));

        public void Dispose() => Lines.Clear();
    }
}
