using System.Buffers;
using System.Text;
using System.Text.Json;
using Cluster.Actors.Slots.Changes;
using Cluster.Server.Api.Slots;
using Xunit;

namespace Cluster.Server.Tests.Api.Slots;

public class ChangeJsonTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(200_000)]
    public async Task A_change_of_any_size_is_written_whole_through_a_small_buffer(int repeats)
    {
        string text = string.Concat(Enumerable.Repeat("\0€😀\"ä", repeats));
        byte[] key = [0xFF, .. new byte[repeats]];
        var buffer = new ArrayBufferWriter<byte>();
        var line = new ArrayBufferWriter<byte>();
        var change = default(Change) with { Key = key, Value = Encoding.UTF8.GetBytes(text) };
        await ChangeJson.WriteAsync(buffer, change, long.MaxValue, Drain);
        await Drain();
        using var json = JsonDocument.Parse(line.WrittenMemory);
        Assert.Equal(text, json.RootElement.GetProperty("value").GetString());
        Assert.Equal(key, json.RootElement.GetProperty("keyBase64").GetBytesFromBase64());
        Assert.InRange(buffer.Capacity, 0, 512 << 10);

        Task Drain()
        {
            line.Write(buffer.WrittenSpan);
            buffer.ResetWrittenCount();
            return Task.CompletedTask;
        }
    }
}
