using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

public sealed class LongCommandTests : NodeClients
{
    [Fact]
    public async Task A_long_script_does_not_hold_up_a_scan()
    {
        await RunAsync(Main, "SET k v", "READONLY");
        var busy = await BeginEndlessScriptAsync();
        Assert.Equal(["0 k", "+OK"], [.. await RunAsync(Main, "SCAN 0"), .. await RunAsync(Main, "SCRIPT KILL")]);
        Assert.StartsWith("-ERR Script killed", await busy.ReplyAsync());
    }

    [Fact]
    public async Task EXEC_ends_its_transaction_while_a_script_is_busy()
    {
        var client = await ConnectAsync("CONFIG SET busy-reply-threshold 1", "MULTI", "SET k v");
        await BeginEndlessScriptAsync();
        Assert.StartsWith("-EXECABORT Transaction discarded because of: BUSY", await client.CallAsync("EXEC"));
        Assert.Equal(["+OK"], await RunAsync(Main, "SCRIPT KILL"));
        Assert.Equal(["$-1"], await RunAsync(client, "GET k"));
    }

    private async Task<RespClient> BeginEndlessScriptAsync()
    {
        var busy = await ConnectAsync();
        await busy.SendAsync(RespClient.Encode("EVAL", "while true do end", "0"));
        Assert.True(SpinWait.SpinUntil(() => Shards.Backend.Directory.Scripts.Oldest()?.Duration.TotalMilliseconds > 1, 20_000));
        return busy;
    }
}
