using System.Net;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using Cluster.Buckets;
using Cluster.Scenarios.Corpus.Shared;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Corpus;

/// <summary>A node of this build on a folder of a corpus, and the ways to reach it.</summary>
internal sealed class CorpusNode(UnpackedCorpus corpus, string name, string[] options)
{
    private readonly int _respPort = Ports.Take(), _httpPort = Ports.Take();
    private NodeProcess? _process;

    public string Name => name;

    public int RemotingPort { get; } = Ports.Take();

    public Caller Administrator => new(corpus.Expected.User, corpus.Expected.Password, [], []);

    private string? AuthorityFile => corpus.Expected.Authority is { } file ? corpus.PathOf(file) : null;

    private string Url => $"{(AuthorityFile is null ? "http" : "https")}://127.0.0.1:{_httpPort}";

    public async Task<CorpusNode> StartAsync(params string[] moreOptions)
    {
        _process = corpus.Start(name, NodeProcess.DefaultProgram,
        [
            "start", .. options, .. moreOptions, "-D", $"cluster.resp.port={_respPort}", "-D", $"cluster.http.port={_httpPort}",
            "-D", $"akka.remote.dot-netty.tcp.port={RemotingPort}", "--with-parent",
        ]);
        await _process.ReadyAsync();
        return this;
    }

    public Task KillAsync() => _process!.KillAsync();

    /// <summary>The connection stays anonymous if the node refuses the caller's password.</summary>
    public async Task<RespClient> ConnectAsync(Caller caller)
    {
        var client = AuthorityFile is null ? RespClient.Connect(_respPort) : await ConnectWithTlsAsync(AuthorityFile);
        if (caller.User is not null) await client.AnswerAsync("AUTH", caller.User, caller.Password!);
        return client;
    }

    public HttpClient HttpClientOf(Caller caller)
    {
        var client = new HttpClient(NewHandler()) { BaseAddress = new(Url), Timeout = Poll.Patience };
        string credentials = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{caller.User}:{caller.Password}"));
        if (caller.User is not null) client.DefaultRequestHeaders.Authorization = new("Basic", credentials);
        return client;
    }

    /// <summary>Repeats the request while the node is unavailable, and a read also after a timeout.</summary>
    /// <param name="request">The method and the path.</param>
    public static async Task<(int Status, string Text)> SendAsync(HttpClient client, string request, string? body = null)
    {
        (int Status, string Text) result = default;
        string[] words = request.Split(' ');
        await Poll.UntilAsync($"an answer to {request}", async () =>
        {
            using var message = new HttpRequestMessage(new(words[0]), words[1]);
            if (body is not null) message.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using var reply = await client.SendAsync(message);
            result = ((int)reply.StatusCode, await reply.Content.ReadAsStringAsync());
            return (result.Status, words[0]) is (503, _) or (504, "GET") ? result.Text : null;
        }, Poll.Seldom);
        return result;
    }

    /// <summary>Returns the JSON values of a reply that must succeed.</summary>
    public async Task<T[]> GetAsync<T>(string path)
    {
        using var client = HttpClientOf(Administrator);
        var (status, text) = await SendAsync(client, $"GET {path}");
        Assert.True(status == 200, $"{name}: {path}: {status} {text}");
        return await ValuesAsync<T>(text);
    }

    public static async Task<T[]> ValuesAsync<T>(string json)
    {
        using var stream = new MemoryStream(Encoding.UTF8.GetBytes(json));
        var values = JsonSerializer.DeserializeAsyncEnumerable<T>(stream, topLevelValues: true, JsonSerializerOptions.Web);
        return await values.Select(value => value!).ToArrayAsync();
    }

    public DocumentStore OpenDocuments(string bucket) =>
        DocumentStore.Connect(Url, bucket, new() { User = Administrator.User, Password = Administrator.Password, Handler = NewHandler() });

    public ActorSystem OpenJournal() => JournalClient.Connect(_respPort, corpus.Expected.User, corpus.Expected.Password, AuthorityFile);

    private async Task<RespClient> ConnectWithTlsAsync(string authorityFile)
    {
        RespClient? client = null;
        await Poll.UntilAsync($"a connection to {name}", async () =>
        {
            client = await RespClient.ConnectAsync(new(IPAddress.Loopback, _respPort), Trust.Of(authorityFile, "127.0.0.1"), Poll.Patience);
            return null;
        }, Poll.Seldom);
        return client!;
    }

    private SocketsHttpHandler NewHandler() => AuthorityFile is null ? new() : new() { SslOptions = Trust.Of(AuthorityFile) };
}
