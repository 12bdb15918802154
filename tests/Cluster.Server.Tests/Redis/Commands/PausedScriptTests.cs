using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

public sealed class PausedScriptTests : NodeClients
{
    private const string Reading = "#!lua flags=no-writes\nreturn 1";

    private const string Library = """
        #!lua name=both
        redis.register_function{function_name='reads', callback=function() return 2 end, flags={'no-writes'}}
        redis.register_function{function_name='writes', callback=function() return 3 end, description='no-writes'}
        """;

    [Fact]
    public async Task A_pause_of_writes_lets_scripts_and_functions_without_writes_pass()
    {
        await Main.CallAsync("FUNCTION", "LOAD", Library);
        await RunAsync(Main, "CLIENT PAUSE 600000 WRITE");
        Assert.Equal(":1", await Main.CallAsync("EVAL", Reading, "0"));
        string hash = (await Main.CallAsync("SCRIPT", "LOAD", Reading)).Split('|')[1];
        Assert.Equal(":1 :2", (await RunAsync(Main, "MULTI", $"EVALSHA {hash} 0", "FCALL READS 0", "EXEC"))[^1]);

        RespClient[] held = [await ConnectAsync(), await ConnectAsync()];
        await held[0].SendAsync("FCALL writes 0\r\n");
        await held[1].SendAsync(RespClient.Encode("EVAL", "#!lua\nreturn 4", "0"));
        Assert.True(SpinWait.SpinUntil(() => Main.Services.Clients.All.Count(client => client.Connection?.IsPaused == true) == 2, 20_000));
        await RunAsync(Main, "CLIENT UNPAUSE");
        Assert.Equal([":3", ":4"], [await held[0].ReplyAsync(), await held[1].ReplyAsync()]);
    }

    [Fact]
    public async Task A_held_function_asks_for_its_flags_again_after_an_error()
    {
        var shards = new FakeShards(1) { ErrorOf = static _ => "TRYAGAIN no leader"u8.ToArray() };
        await using var client = new RespClient(shards);
        shards.Hold(0);
        client.Services.Pause.Begin(600_000, onlyWrites: true);
        await client.SendAsync("FCALL reads 0\r\n");
        Assert.True(await shards.ArrivedAsync());
        shards.AnswerOldest(0);
        client.Services.Pause.Tick(client.Services.Clients);
        Assert.True(await shards.ArrivedAsync());
        Assert.Equal("FUNCTION", shards.Held(0).Arguments.CallArguments(0).Text(0));
        client.Services.Pause.End(client.Services.Clients);
        shards.LetGo(0);
    }
}
