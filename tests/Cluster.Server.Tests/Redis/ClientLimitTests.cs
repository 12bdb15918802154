using Cluster.Platform.Memory;
using Cluster.Server.Backend;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

public class ClientLimitTests
{
    private readonly FakeShards _shards = new(1);
    private readonly MemoryBudget _small = new(new MemoryPlan(MemoryPlan.BytesMin, MemoryPlan.BytesMin));

    [Fact]
    public async Task A_half_sent_command_times_out_and_an_idle_connection_stays()
    {
        var services = Services(ClientLimits.None with { StallTimeout = TimeSpan.FromSeconds(1) });
        await using var idle = new RespClient(services);
        await using var client = new RespClient(services);
        await client.SendAsync("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100\r\nhalf");
        TickUntil(services, () => services.Metrics.EvictedClients == 1);
        Assert.Contains("cluster.resp.stall-timeout", await client.ReplyAsync());
        await client.Ended;
        for (int i = 0; i < 10; i++) services.Guard.Tick();
        Assert.Equal("$-1", await idle.CallAsync("GET", "k"));
    }

    [Fact]
    public async Task A_turn_ends_with_its_command_although_the_client_does_not_read()
    {
        var services = Services(ClientLimits.None, _small);
        await using var client = new RespClient(services);
        string large = RespClient.Encode("SET", "k", new string('x', 1 << 19));
        await client.SendAsync(RespClient.Encode("ECHO", new string('x', 70_000)) + large[..^9]);
        TickUntil(services, () => _small.LeasedBytes > 0 && services.Clients.All.Single().Connection!.HasUnreadOutput);
        await client.SendAsync(large[^9..]);
        TickUntil(services, () => _small.LeasedBytes == 0);
        await client.ReplyAsync();
        Assert.Equal("+OK", await client.ReplyAsync());
    }

    [Fact]
    public async Task A_client_that_does_not_read_times_out_and_frees_its_memory()
    {
        var services = Services(ClientLimits.None with { StallTimeout = TimeSpan.FromSeconds(1) });
        await using var client = new RespClient(services);
        await client.CallAsync("SET", "k", new string('x', 1 << 20));
        await client.SendAsync("GET k\r\n");
        TickUntil(services, () => services.Metrics.EvictedClients == 1);
        await client.Ended;
        Assert.Equal(0, services.Guard.Bytes);
    }

    [Fact]
    public async Task A_client_may_send_a_long_pipeline_before_it_reads()
    {
        var services = Services(ClientLimits.None);
        await using var client = new RespClient(services);
        string text = new('x', 100_000);
        var sending = Task.Run(async () =>
        {
            for (int i = 0; i < 200; i++) await client.SendAsync(RespClient.Encode("ECHO", text));
        });
        TickUntil(services, () => sending.IsCompleted);
        await sending;
        for (int i = 0; i < 200; i++) Assert.Equal($"$100000|{text}", await client.ReplyAsync());
    }

    [Fact]
    public async Task Above_the_memory_limit_only_the_largest_client_is_closed()
    {
        var services = Services(ClientLimits.None with { MemoryBytesMax = 512 << 10 });
        await using var small = new RespClient(services);
        await using var large = new RespClient(services);
        await small.SendAsync("PI");
        await large.SendAsync("*2\r\n$4\r\nECHO\r\n$9000000\r\n" + new string('x', 900_000));
        Assert.Contains("cluster.resp.max-memory", await large.ReplyAsync());
        await small.SendAsync("NG\r\n");
        Assert.Equal("+PONG", await small.ReplyAsync());
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(1)]
    [InlineData(50)]
    public async Task A_burst_of_large_commands_takes_turns_and_closes_no_client(int keys)
    {
        var services = Services(ClientLimits.None, _small);
        string value = new('x', 2_000_000 / keys);
        string command = RespClient.Encode(["MSET", .. Enumerable.Range(0, keys).SelectMany(key => new[] { $"k{key}", value })]);
        await Task.WhenAll(Enumerable.Range(0, 30).Select(async _ =>
        {
            await using var client = new RespClient(services);
            foreach (char[] piece in command.Chunk(64 << 10)) await client.SendAsync(new string(piece));
            Assert.Equal("+OK", await client.ReplyAsync());
        }));
        Assert.Equal(0, _small.LeasedBytes);
    }

    [Fact]
    public async Task A_command_that_the_memory_can_never_hold_closes_its_connection_and_names_the_limit()
    {
        await using var client = new RespClient(Services(ClientLimits.None, _small));
        await client.SendAsync("*2\r\n$4\r\nECHO\r\n$9000000\r\n" + new string('x', 20_000));
        Assert.Contains("commands of up to 6 MiB (cluster.memory-limit)", await client.ReplyAsync());
    }

    [Fact]
    public async Task Empty_arguments_count_towards_the_size_of_a_transaction()
    {
        await using var client = new RespClient(_shards);
        string[] exists = ["EXISTS", .. Enumerable.Repeat("", 600_000)];
        Assert.Equal("+OK", await client.CallAsync("MULTI"));
        Assert.Equal("+QUEUED", await client.CallAsync(exists));
        Assert.Equal("-ERR the transaction is too large: it has at most 1048576 arguments", await client.CallAsync(exists));
        Assert.StartsWith("-EXECABORT", await client.CallAsync("EXEC"));
    }

    [Theory]
    [InlineData("MULTI", "SET a 1", "-EXECABORT")]
    [InlineData("WATCH a", "MULTI", "*-1")]
    public async Task A_transaction_that_met_LOADING_applies_nothing(string first, string second, string toExec)
    {
        await using var client = new RespClient(_shards);
        var backend = client.Services.Backend;
        client.Services.Backend = null;
        foreach (string command in (string[])[first, second])
            Assert.StartsWith(command == "MULTI" ? "+OK" : "-LOADING", await client.CallAsync(command.Split(' ')));
        client.Services.Backend = backend;
        Assert.Equal("+QUEUED", await client.CallAsync("SET", "b", "1"));
        Assert.StartsWith(toExec, await client.CallAsync("EXEC"));
        Assert.Empty(_shards.Batches);
    }

    [Theory]
    [InlineData("SUBSCRIBE")]
    [InlineData("PSUBSCRIBE")]
    [InlineData("SSUBSCRIBE")]
    public async Task A_subscription_that_meets_LOADING_closes_its_connection(string command)
    {
        await using var client = new RespClient(_shards);
        client.Services.Backend = null;
        Assert.StartsWith("-LOADING", await client.CallAsync(command, "a"));
        await client.Ended;
    }

    [Theory]
    [InlineData("POST / HTTP/1.1\r\n")]
    [InlineData("PUT / HTTP/1.1\r\nHost: localhost\r\n")]
    [InlineData("GET / HTTP/1.1\r\nhost:localhost\r\n")]
    public async Task An_HTTP_request_closes_the_connection_before_its_body_runs(string head)
    {
        await using var client = new RespClient(_shards);
        await client.SendAsync(head + "\r\nSET k v\r\n");
        await client.Ended;
        Assert.Empty(_shards.Batches);
    }

    private static void TickUntil(RespServices services, Func<bool> condition) => Assert.True(SpinWait.SpinUntil(
        () =>
        {
            if (condition()) return true;
            services.Guard.Tick();
            return false;
        },
        TimeSpan.FromSeconds(30)));

    private RespServices Services(ClientLimits limits, MemoryBudget? budget = null) =>
        new(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions())
        {
            Backend = new RespBackend(_shards.Router, _shards.Directory),
            Guard = new ClientGuard(limits, budget),
        };
}
