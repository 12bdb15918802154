using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Pipeline;

/// <summary>Two pipelined commands in two batches. The test decides which of them are sent again after a failover.</summary>
public sealed class RetryOrderTests
{
    [Theory]
    [InlineData("GET k", "GET k", "01", "$1|1")]
    [InlineData("GET k", "GET k", "0101", "$1|1")]
    [InlineData("GET k", "GET k", "010", "-TRYAGAIN")]
    [InlineData("DEL other", "GET k", "010", "-TRYAGAIN")]
    [InlineData("DEL other", "SET k 2", "010", "+OK")]
    [InlineData("GET k", "DEL k", "010", ":1")]
    [InlineData("GET k", "DEL other", "010", "-TRYAGAIN")]
    [InlineData("GET k", "SET k 2 NX", "010", "-TRYAGAIN")]
    [Trait("Guarantee", "G18")]
    public async Task Only_a_read_that_ran_before_the_retry_of_an_earlier_command_is_rejected(
        string first, string second, string dispatches, string secondReply)
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        Assert.Equal("+OK", await client.CallAsync("SET", "k", "1"));
        shards.Hold(0);
        foreach (string command in (string[])[first, second])
        {
            await client.SendAsync(RespClient.Encode(command.Split(' ')));
            Assert.True(await shards.ArrivedAsync());
        }

        foreach (char batch in dispatches) shards.Held(0, batch - '0').Attempt.NoteDispatch();
        shards.LetGo(0);

        Assert.DoesNotContain("TRYAGAIN", await client.ReplyAsync());
        Assert.StartsWith(secondReply, await client.ReplyAsync());
    }
}
