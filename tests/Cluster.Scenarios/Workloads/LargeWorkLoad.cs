using System.Collections.Concurrent;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Cluster.Scenarios.Buckets;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Work whose requests are small and whose memory is not: large replies, values of a larger node, SQL and documents. It counts each kind of
/// request by its outcome.
/// </summary>
internal sealed class LargeWorkLoad(Member node)
{
    public const string Ok = "ok";

    private const int HugeBytes = 60 << 20, LargeBytes = 20 << 20, WideBytes = 8_000_000;
    private const int Databases = 8, Buckets = 8, Documents = 8000, Elements = 2000, ElementBytes = 10_000;

    private const string CreateRows = "CREATE TABLE t AS WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c LIMIT 10000) "
        + "SELECT hex(zeroblob(500)) || x AS v FROM c";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromMinutes(5) };

    /// <summary>All readers drop their bytes here.</summary>
    private static readonly byte[] Sink = new byte[1 << 20];

    private readonly ConcurrentDictionary<(string Kind, string Outcome), int> _outcomes = [];
    private readonly int[] _updates = new int[Buckets];

    public IEnumerable<(string Kind, string Outcome)> Outcomes => _outcomes.Keys;

    public override string ToString() => string.Join("\n", _outcomes.Select(pair => $"{pair.Key} {pair.Value}").Order());

    /// <summary>The node must have ample memory. The first records of its log get the largest values.</summary>
    public async Task StoreAsync()
    {
        using var client = node.Connect();
        string huge = new('x', HugeBytes);
        foreach (string key in (string[])["huge0", "spare0", "spare1", "huge1", "spare2", "spare3"])
            Assert.True((await client.AnswerAsync("SET", key, huge)).IsOk);
        Assert.True((await client.AnswerAsync("SET", "large", huge[..LargeBytes])).IsOk);
        Assert.Equal($"{Elements}", (await client.CallAsync(["RPUSH", "list", .. Enumerable.Repeat(huge[..ElementBytes], Elements)])).Text);
        for (int i = 0; i < Databases; i++)
        {
            (await Http.PutAsync($"http://127.0.0.1:{node.HttpPort}/api/sqlite/d{i}", null)).EnsureSuccessStatusCode().Dispose();
            Assert.Equal(Ok, await SqlAsync(i, CreateRows));
        }

        for (int i = 0; i < Buckets; i++)
        {
            var documents = Enumerable.Range(0, Documents).Select(id => $"{{'_id':{id},'n':0,'text':'{id}{huge[..400]}'}}\n");
            await BucketApi.LinesAsync(node, $"POST /b{i}/documents {string.Concat(documents)}");
            await BucketApi.LinesAsync(node, $"POST /b{i}/index {{'fields':'n,text'}}");
        }

        await BucketApi.LinesAsync(node, $"POST /wide/documents {{'_id':1,'text':'{huge[..WideBytes]}'}}");
        await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => FillSessionAsync(huge[..240])));
    }

    /// <summary>All clients begin at once. The deletes give a merge work, which has to copy the largest values.</summary>
    public async Task RunAsync()
    {
        using (var client = node.Connect()) await client.AnswerAsync("DEL", "spare0", "spare1", "spare2", "spare3");
        await Task.WhenAll(
            Run(200, "large", _ => DrainAsync("GET large", BulkBytes(LargeBytes))),
            Run(4, "huge", i => DrainAsync($"GET huge{i % 2}", BulkBytes(HugeBytes))),
            Run(20, "list", _ => DrainAsync("LRANGE list 0 -1", $"*{Elements}\r\n".Length + Elements * BulkBytes(ElementBytes))),
            Run(40, "wide", _ => FindWideAsync()),
            Run(1, "small", _ => DrainAsync("SET small v", "+OK\r\n".Length), rounds: 10),
            Run(Databases, "update", i => SqlAsync(i, "UPDATE t SET v = hex(randomblob(4)) || substr(v, 9)"), rounds: 3),
            Run(Databases, "sort", i => SqlAsync(i, "SELECT length(group_concat(v)) FROM (SELECT v FROM t ORDER BY v DESC)"), rounds: 3),
            Run(Buckets, "documents", UpdateDocumentsAsync, rounds: 2));
    }

    /// <summary>On a quiet node, everything works, and no refused update has changed a document.</summary>
    public async Task CheckAsync()
    {
        Assert.Equal(Ok, await DrainAsync("GET huge0", BulkBytes(HugeBytes)));
        Assert.Equal(Ok, await FindWideAsync());
        for (int i = 0; i < Buckets; i++)
        {
            var counted = await BucketApi.LinesAsync(node, $"POST /b{i}/count {{'filter':{{'n':{_updates[i]}}}}}");
            Assert.Equal(Documents, counted[0].GetProperty("count").GetInt32());
        }
    }

    private static long BulkBytes(int length) => $"${length}\r\n".Length + length + "\r\n".Length;

    private Task Run(int clients, string kind, Func<int, Task<string>> request, int rounds = 1) =>
        Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(async () =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1));
            for (int round = 0; round < rounds; round++)
            {
                if (round > 0) await pace.WaitForNextTickAsync();
                _outcomes.AddOrUpdate((kind, await request(client)), 1, static (_, count) => count + 1);
            }
        })));

    /// <summary>The shard keeps the replies of a connection's last 64 batches.</summary>
    private async Task FillSessionAsync(string value)
    {
        using var client = node.Connect();
        for (int batch = 0; batch < 64; batch++)
        {
            await client.SendAsync(Enumerable.Repeat<string[]>(["SET", "session", value, "GET"], 3));
            await client.ReceiveAsync(3);
        }
    }

    /// <summary>Reads a reply of that length without keeping it, or returns the error.</summary>
    private async Task<string> DrainAsync(string command, long bytes)
    {
        using var limit = new CancellationTokenSource(Http.Timeout);
        using var client = new TcpClient("127.0.0.1", node.RespPort);
        var stream = client.GetStream();
        await stream.WriteAsync(Encoding.ASCII.GetBytes(command + "\r\n"), limit.Token);
        byte[] first = new byte[1];
        await stream.ReadExactlyAsync(first, limit.Token);
        if (first[0] == '-') return (await new StreamReader(stream).ReadLineAsync(limit.Token))!;
        for (long left = bytes - 1; left > 0; left -= Sink.Length)
            await stream.ReadExactlyAsync(Sink.AsMemory(0, (int)Math.Min(left, Sink.Length)), limit.Token);
        return Ok;
    }

    private async Task<string> FindWideAsync()
    {
        string url = $"http://127.0.0.1:{node.HttpPort}/api/buckets/wide/documents/1";
        using var reply = await Http.GetAsync(url, HttpCompletionOption.ResponseHeadersRead);
        if (!reply.IsSuccessStatusCode) return $"{(int)reply.StatusCode} {await reply.Content.ReadAsStringAsync()}";
        await reply.Content.CopyToAsync(Stream.Null);
        return Ok;
    }

    private async Task<string> UpdateDocumentsAsync(int bucket)
    {
        var (status, body) = await BucketApi.SendAsync(node, $"POST /b{bucket}/update {{'filter':{{}},'update':{{'$inc':{{'n':1}}}}}}");
        if (status != 200) return $"{status} {body}";
        _updates[bucket]++;
        return Ok;
    }

    private async Task<string> SqlAsync(int database, string sql)
    {
        using var reply = await Http.PostAsJsonAsync(
            $"http://127.0.0.1:{node.HttpPort}/api/sqlite/d{database}/v2/pipeline",
            new { requests = new object[] { new { type = "execute", stmt = new { sql } }, new { type = "close" } } });
        if (!reply.IsSuccessStatusCode) return $"{(int)reply.StatusCode} {await reply.Content.ReadAsStringAsync()}";
        var result = (await reply.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("results")[0];
        return result.TryGetProperty("error", out var error) ? $"{error.GetProperty("code")} {error.GetProperty("message")}" : Ok;
    }
}
