using System.Buffers;
using System.Text;
using System.Text.Json;
using Cluster.Commands.Notes;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Http;
using Xunit;

namespace Cluster.Server.Tests.Api.Feeds;

public class FeedJsonTests
{
    [Theory]
    [InlineData(0, true)]
    [InlineData(200_000, true)]
    [InlineData(200_000, false)]
    public async Task A_value_of_any_size_is_written_whole_through_a_small_buffer(int repeats, bool isText)
    {
        byte[] value = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat("\0€😀\"ä", repeats)));
        byte[] key = isText ? [(byte)'k'] : [0xFF];
        var buffer = new ArrayBufferWriter<byte>();
        var line = new ArrayBufferWriter<byte>();
        var items = new NoteWriter(int.MaxValue).Begin(NoteCode.Set, database: 0, key).Add(value);
        await new FeedJson(Caller.Node, buffer, Drain).WriteAsync(items.Bytes.ToArray());
        await Drain();
        using var json = JsonDocument.Parse(line.WrittenMemory);
        var written = json.RootElement.GetProperty("args")[0];
        Assert.Equal(value, isText ? Encoding.UTF8.GetBytes(written.GetString()!) : written.GetBytesFromBase64());
        Assert.InRange(buffer.Capacity, 0, 512 << 10);

        Task Drain()
        {
            line.Write(buffer.WrittenSpan);
            buffer.ResetWrittenCount();
            return Task.CompletedTask;
        }
    }
}
