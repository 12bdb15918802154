using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using Cluster.Scenarios.Buckets;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Workloads;

/// <summary>Everything that takes memory, at once. It counts each kind of request by its outcome.</summary>
internal sealed class MemoryLoad(params Member[] nodes)
{
    public const int KeysPerCommand = 1000;
    public const int LargeBytes = 8 << 20;

    private const int Writers = 100, LargeKeys = 6, Subscribers = 40;

    private readonly ConcurrentDictionary<string, int> _outcomes = [];
    private volatile bool _isOver;
    private int _requests;

    /// <summary>The keys whose creation was acknowledged.</summary>
    public long Keys { get; private set; }

    public int this[string outcome] => _outcomes.GetValueOrDefault(outcome);

    private Member Next => nodes[Interlocked.Increment(ref _requests) % nodes.Length];

    public static IEnumerable<string> KeysOf(long command) =>
        Enumerable.Range(0, KeysPerCommand).Select(i => $"{{{command % 16}}}{command * KeysPerCommand + i}");

    public override string ToString() => string.Join(", ", _outcomes.OrderBy(pair => pair.Key).Select(pair => $"{pair.Key} {pair.Value}"));

    /// <summary>Runs as long as <see cref="FillAsync"/>. The large writers then end their last commands, on a node that is full.</summary>
    public async Task RunAsync(long keysMax = long.MaxValue)
    {
        byte[] large = Bulk(LargeBytes), message = Bulk(200_000);
        string points = string.Join(',', Enumerable.Range(0, 1000).Select(i => $"[{i % 90},{i % 70}]"));
        using (var client = Next.Connect())
            for (int i = 0; i < LargeKeys; i++) Assert.True((await client.AnswerAsync("SET", $"large{i}", "")).IsOk);
        var all = Task.WhenAll(
            Repeat(Writers, "set", i => CallAsync($"*3\r\n$3\r\nSET\r\n$6\r\nlarge{i % LargeKeys}\r\n", large)),
            Repeat(2, "get", i => CallAsync($"GET large{i}\r\n")),
            Repeat(1, "publish", _ => PublishToStalledAsync(message)),
            Repeat(3, "script", i => CallAsync(
                $"EVAL \"local t={{}} for i=1,{2000 << (4 * i)} do t[i]=string.rep('x',1000)..i end return #t\" 1 large{i}\r\n")),
            Repeat(4, "insert", async i =>
            {
                string body = string.Concat(Enumerable.Repeat($"{{'points':[{points}]}}\n", 10 << (2 * i)));
                return $"{(await BucketApi.SendAsync(Next, $"POST /b{i}/documents {body}")).Status}";
            }));
        try
        {
            await FillAsync(keysMax);
        }
        finally
        {
            _isOver = true;
            await all;
        }
    }

    /// <summary>Adds keys until that is refused for memory, and returns the error. Returns "" if it reaches that many.</summary>
    public async Task<string> FillAsync(long keysMax = long.MaxValue)
    {
        const int pipeline = 32;
        while (Keys < keysMax)
        {
            using var client = Connect();
            long first = Keys / KeysPerCommand;
            await client.SendAsync(Enumerable.Range(0, pipeline)
                .Select(string[] (i) => ["MSET", .. KeysOf(first + i).SelectMany(key => new[] { key, "v" })]));
            var replies = await client.ReceiveAsync(pipeline);
            foreach (var reply in replies) Count("mset", OutcomeOf(reply));
            Keys += replies.TakeWhile(reply => reply.IsOk).Count() * KeysPerCommand;
            if (Array.FindIndex(replies, reply => OutcomeOf(reply) == "OOM") is >= 0 and var refused) return replies[refused].Text;
        }

        return "";
    }

    private static byte[] Bulk(int bytes) => Encoding.ASCII.GetBytes($"${bytes}\r\n{new string('x', bytes)}\r\n");

    private static string OutcomeOf(Reply reply) => reply.Kind == ReplyKind.Error ? reply.Text.Split(' ')[0] : "ok";

    private void Count(string kind, string outcome) => _outcomes.AddOrUpdate($"{kind} {outcome}", 1, (_, count) => count + 1);

    private RespClient Connect() => RespClient.Connect("127.0.0.1", Next.RespPort, limit: TimeSpan.FromMinutes(2));

    /// <summary>Each client makes a request per second at most, or refused ones would take all of the processor.</summary>
    private Task Repeat(int clients, string kind, Func<int, Task<string>> request) =>
        Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(async () =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1));
            do Count(kind, await request(client));
            while (await pace.WaitForNextTickAsync() && !_isOver);
        })));

    private async Task<string> CallAsync(string head, byte[]? rest = null)
    {
        using var client = Connect();
        try
        {
            await client.SendRawAsync(Encoding.ASCII.GetBytes(head));
            if (rest is not null) await client.SendRawAsync(rest);
            return OutcomeOf(await client.ReceiveAsync());
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return "closed";
        }
    }

    /// <summary>Each has a channel of its own, so that they share no message. Together they are sent 1 GB.</summary>
    private async Task<string> PublishToStalledAsync(byte[] message)
    {
        RespClient[] subscribers = [.. Enumerable.Range(0, Subscribers).Select(_ => Connect())];
        try
        {
            for (int i = 0; i < Subscribers; i++) await subscribers[i].CallAsync("SUBSCRIBE", $"c{i:D2}");
            for (int round = 0; round < 125 && !_isOver; round++)
            {
                string[] outcomes = await Task.WhenAll(Enumerable.Range(0, Subscribers)
                    .Select(i => CallAsync($"*3\r\n$7\r\nPUBLISH\r\n$3\r\nc{i:D2}\r\n", message)));
                foreach (string outcome in outcomes) Count("message", outcome);
            }

            return "ok";
        }
        finally
        {
            foreach (var subscriber in subscribers) subscriber.Dispose();
        }
    }
}
