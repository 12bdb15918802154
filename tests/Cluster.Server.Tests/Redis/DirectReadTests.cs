using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>C70, as a client sees it.</summary>
public sealed class DirectReadTests
{
    [Fact]
    public async Task A_pipeline_of_reads_is_answered_by_its_connection()
    {
        await using var shards = new LiveShards(1);
        await using var client = shards.Connect();
        await client.CallAsync("MSET", "a", "1", "b", "2");
        await client.SendAsync(string.Concat(Enumerable.Repeat("GET a\r\nGET b\r\n", 150)));
        for (int i = 0; i < 300; i++) Assert.Contains(i % 2 == 0 ? "1" : "2", await client.ReplyAsync(), StringComparison.Ordinal);
        Assert.Equal(300, shards.Backend.Directory[0].Counters.DirectReads);
    }

    /// <summary>127 reads fill the batch of the write, and 1,023 its round. So the last read begins another.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(127)]
    [InlineData(1023)]
    public async Task A_read_does_not_pass_an_earlier_write_of_its_connection(int readsBetween)
    {
        await using var shards = new LiveShards(1);
        await using var client = shards.Connect();
        string between = string.Concat(Enumerable.Repeat("GET other\r\n", readsBetween));
        for (int i = 0; i < 50; i++)
        {
            await client.SendAsync($"SET key value-{i}\r\n{between}");
            await client.SendAsync("GET key\r\n");
            for (int reply = 0; reply <= readsBetween; reply++) await client.ReplyAsync();
            Assert.Contains($"value-{i}", await client.ReplyAsync(), StringComparison.Ordinal);
        }
    }
}
