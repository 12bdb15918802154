using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

public class PipelinedBookmarkTests
{
    [Theory]
    [InlineData("APPEND k{0} y", 1)]
    [InlineData("MULTI\r\nAPPEND k{0} y\r\nEXEC", 3)]
    [InlineData("GET large\r\nGET large\r\nSET k{0} y", 3)]
    public async Task A_bookmark_covers_earlier_writes_that_wait_for_the_disk_or_are_deferred(string commands, int replies)
    {
        await using var shards = new LiveShards(1, bufferBytes: 64 << 10);
        await using var client = shards.Connect();
        for (int i = 0; i < 20; i++) await client.CallAsync("SET", $"k{i}", new string('x', 100_000));
        await client.CallAsync("SET", "large", new string('x', 3 << 20));
        for (int i = 0; i < 5; i++)
        {
            long before = LsnOf(await client.CallAsync("CLUSTER", "BOOKMARK"));
            await client.SendAsync(commands.Replace("{0}", $"{i}") + "\r\nCLUSTER BOOKMARK\r\n");
            for (int reply = 0; reply < replies; reply++) Assert.NotEqual('-', (await client.ReplyAsync())[0]);
            Assert.InRange(LsnOf(await client.ReplyAsync()), before + 1, long.MaxValue);
        }
    }

    private static long LsnOf(string bookmark) => long.Parse(bookmark.Split(':')[1]);
}
