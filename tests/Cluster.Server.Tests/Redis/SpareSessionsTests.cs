using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Batches.Sessions;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Server.Tests.Redis;

public class SpareSessionsTests
{
    [Theory]
    [InlineData("PING", null, true)]
    [InlineData("SET k v", "ERR a fault of the client", true)]
    [InlineData("SET k v", "UNKNOWN outcome unknown, shard=0 term=5 lsn=7", false)]
    [InlineData("SET k v", "TRYAGAIN the leader has changed", false)]
    [InlineData("CLIENT TRACKING ON", null, false)]
    public async Task A_new_connection_continues_a_closed_ones_session_unless_that_has_loose_ends(
        string command, string? error, bool continues)
    {
        var shards = new FakeShards(1);
        await using var first = new RespClient(shards);
        var session = await SessionOfAsync(first, shards);
        await using var meanwhile = new RespClient(first.Services);
        Assert.NotSame(session, await SessionOfAsync(meanwhile, shards));

        shards.ErrorOf = _ => error is null ? null : System.Text.Encoding.ASCII.GetBytes(error);
        await first.CallAsync("HELLO", "3");
        Assert.Equal(error is not null, (await first.CallAsync(command.Split(' '))).StartsWith('-'));
        Assert.Equal("+RESET", await first.CallAsync("RESET"));
        shards.ErrorOf = _ => null;
        first.CloseOutput();
        await first.Ended;

        await using var next = new RespClient(first.Services);
        Assert.Equal(continues, session == await SessionOfAsync(next, shards));
    }

    [Fact]
    public void An_old_session_is_not_continued()
    {
        var time = new ManualTimeProvider();
        var spare = new SpareSessions(time);
        var lease = spare.Take();
        spare.Return(lease);
        time.Advance(SpareSessions.AgeMax / 2);
        Assert.Equal(lease, spare.Take());
        spare.Return(lease);
        time.Advance(SpareSessions.AgeMax / 2);
        Assert.NotSame(lease.Session, spare.Take().Session);
    }

    private static async Task<ConnectionSession> SessionOfAsync(RespClient client, FakeShards shards)
    {
        shards.Hold(0);
        var reply = client.CallAsync("SET", "k", "v");
        Assert.True(await shards.ArrivedAsync());
        var session = shards.Held(0).Session!;
        shards.LetGo(0);
        Assert.Equal("+OK", await reply);
        return session;
    }
}
