using System.Text;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Batches;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Server.Tests.Redis.Pipeline;

public class LargeReplyTests
{
    [Theory, Trait("Tier", "2")]
    [InlineData(1, 1 << 20)]
    [InlineData(2, 64 << 20)]
    public async Task Random_pipelines_with_large_replies_match_a_sequential_model(int seed, int bufferBytes)
    {
        await using var shards = new LiveShards(2, bufferBytes);
        await using var client = shards.Connect();
        var random = new Random(seed);
        var model = new Dictionary<string, string>();
        for (int pipeline = 0; pipeline < 3; pipeline++)
        {
            var commands = new StringBuilder();
            var expected = new List<Func<string>>();
            for (int i = 0; i < 1200; i++) AddStep(random, model, commands, expected);
            await client.SendAsync(commands.ToString());
            foreach (var reply in expected) Assert.Equal(reply(), await client.ReplyAsync());
        }
    }

    [Theory]
    [InlineData("READWRITE", "GET k", 1)]
    [InlineData("READONLY", "GET k", 1)]
    [InlineData("READWRITE", "GETRANGE k 0 -1", 1)]
    [InlineData("READWRITE", "SET k x NX GET", 1)]
    [InlineData("READWRITE", "GETEX k PERSIST", 1)]
    [InlineData("READWRITE", "MGET k", 1)]
    [InlineData("READWRITE", "MULTI\r\nGET k\r\nEXEC", 3)]
    public async Task Large_replies_take_bounded_memory_and_never_show_a_later_write(string mode, string command, int replies)
    {
        await using var shards = new LiveShards(1);
        await using var client = shards.Connect();
        Assert.Equal(":200000", await client.CallAsync("SETRANGE", "k", "199999", "x"));
        Assert.Equal("+OK", await client.CallAsync(mode));
        await client.SendAsync(string.Concat(Enumerable.Repeat(command + "\r\n", 200)) + "DEL k\r\n");
        for (int i = 1; i <= 200 * replies; i++)
        {
            string reply = await client.ReplyAsync();
            if (i % replies == 0) Assert.InRange(reply.Length, 200_000, 200_020);
            Assert.InRange(client.Services.Guard.Bytes, 0, 4 << 20);
        }

        Assert.Equal(":1", await client.ReplyAsync());
        client.CloseOutput();
        await client.Ended;
        Assert.Equal(0, client.Services.Guard.Bytes);
    }

    [Fact]
    public async Task MGET_reads_large_values_of_one_shard_at_one_point()
    {
        await using var shards = new LiveShards(1);
        await using var client = shards.Connect();
        await using var writer = shards.Connect();
        await writer.CallAsync("MSET", "a", new string('x', 3 << 20), "b", "old");
        await client.SendAsync("PING\r\nMGET a b\r\n");
        Assert.Equal("+PONG", await client.ReplyAsync());
        Assert.Equal("+OK", await writer.CallAsync("MSET", "a", "new", "b", "new"));
        Assert.EndsWith("x|$3|old", await client.ReplyAsync());
    }

    /// <summary>The fake evaluates the second batch although the first was deferred, as a new leader does.</summary>
    [Theory]
    [InlineData("GET k", "SET k 1", "-TRYAGAIN", "+OK")]
    [InlineData("SET k 1", "SET k 2", "-TRYAGAIN", "+OK")]
    [InlineData("SET k 1", "GET k", "+OK", "$1|1")]
    public async Task Commands_keep_their_order_when_one_passes_a_deferred_one(string first, string second, string toFirst, string toSecond)
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        shards.Hold(0);
        foreach (string command in (string[])[first, second])
        {
            await client.SendAsync(command + "\r\n");
            Assert.True(await shards.ArrivedAsync());
        }

        shards.DeferOldest(0);
        shards.LetGo(0);
        Assert.StartsWith(toFirst, await client.ReplyAsync());
        Assert.Equal(toSecond, await client.ReplyAsync());
    }

    [Fact]
    public async Task A_large_read_waits_for_reply_memory_while_smaller_ones_continue()
    {
        await using var shards = new LiveShards(1);
        await using var client = shards.Connect();
        await using var other = shards.Connect();
        await other.CallAsync("MSET", "large", new string('x', 2 << 20), "medium", new string('x', 100_000));
        var account = shards.ReplyMemory.AccountFor(2 << 20)!;
        account.Add(account.BytesMax);
        await client.SendAsync("PING\r\nGET large\r\n");
        Assert.Equal("+PONG", await client.ReplyAsync());
        Assert.StartsWith("$100000|", await other.CallAsync("GET", "medium"));
        await other.CallAsync("APPEND", "large", "y");
        account.Add(-account.BytesMax);
        Assert.EndsWith("xy", await client.ReplyAsync());
    }

    [Fact]
    public void Reply_memory_that_is_never_released_is_written_off()
    {
        var time = new ManualTimeProvider();
        var memory = new ReplyMemory(time);
        memory.AccountFor(2 << 20)!.Add(1L << 30);
        Assert.True(memory.AccountFor(2 << 20)!.IsFull);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.False(memory.AccountFor(2 << 20)!.IsFull);
    }

    [Fact]
    public void Allowance_and_deferral_travel_between_nodes()
    {
        var sent = CommandBatch.Rent();
        var received = CommandBatch.Rent();
        sent.Add(CommandKind.Get, "k"u8);
        sent.Allowance = ReplyAllowance.Of(8191, 1 << 20);
        byte[] commands = new byte[sent.Codec.CommandsBytes];
        sent.Codec.WriteCommands(commands);
        received.Codec.ReadCommands(commands);
        Assert.Equal((8191, 1 << 20), (received.Allowance.Chain, received.Allowance.Bytes));
        received.Deferral.Begin(0);
        byte[] replies = new byte[received.Codec.RepliesBytes];
        received.Codec.WriteReplies(replies);
        sent.Codec.ReadReplies(replies);
        Assert.True(sent.Replies.HasDeferred);
    }

    private static void AddStep(Random random, Dictionary<string, string> model, StringBuilder commands, List<Func<string>> expected)
    {
        string key = $"k{random.Next(6)}", other = $"k{random.Next(6)}", mark = $"v{expected.Count}";
        string? old = model.GetValueOrDefault(key), second = model.GetValueOrDefault(other);
        switch (random.Next(30))
        {
            case < 3 when old is null:
                int offset = random.Next(3) == 0 ? random.Next(300_000) : 1;
                model[key] = new string('\0', offset) + mark;
                Add($"SETRANGE {key} {offset} {mark}", () => $":{offset + mark.Length}");
                break;
            case 3:
                model.Remove(key);
                Add($"GETDEL {key}", () => Bulk(old));
                break;
            case 4 when old is not null:
                model[key] = old + mark;
                Add("MULTI", () => "+OK");
                Add($"GET {key}", () => "+QUEUED");
                Add($"APPEND {key} {mark}", () => "+QUEUED");
                Add("EXEC", () => $"*2|{Bulk(old)}|:{old.Length + mark.Length}");
                break;
            case < 10:
                Add($"MGET {key} {other}", () => $"*2|{Bulk(old)}|{Bulk(second)}");
                break;
            case < 14:
                Add($"EXISTS {key} {other}", () => $":{(old is null ? 0 : 1) + (second is null ? 0 : 1)}");
                break;
            case < 18:
                string count = model["n"] = $"{int.Parse(model.GetValueOrDefault("n", "0")) + 1}";
                Add("INCR n", () => ":" + count);
                break;
            default:
                Add($"GET {key}", () => Bulk(old));
                break;
        }

        void Add(string command, Func<string> reply)
        {
            commands.Append(command).Append("\r\n");
            expected.Add(reply);
        }
    }

    private static string Bulk(string? value) => value is null ? "$-1" : $"${value.Length}|{value}";
}
