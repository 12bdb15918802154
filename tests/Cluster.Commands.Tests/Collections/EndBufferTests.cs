using static Cluster.Commands.Tests.TestKeys;

namespace Cluster.Commands.Tests;

public class EndBufferTests
{
    /// <summary>A seed, and the longest element.</summary>
    public static TheoryData<int, int> Shapes => new() { { 1, 0 }, { 2, 8 }, { 3, 40 }, { 4, 130 }, { 5, 400 } };

    public static TheoryData<string> Pushes => ["LPUSH k value", "RPUSH k value", "XADD k * f value"];

    [Theory, MemberData(nameof(Shapes))]
    public void A_list_answers_as_one_without_an_end_buffer(int seed, int length) => Compare(seed, (random, step) =>
    {
        string element = step + new string('e', random.Next(length + 1)), end = step / 700 % 2 == 0 ? "L" : "R";
        int index = random.Next(-50, 50);
        return random.Next(60) switch
        {
            0 or 1 => $"LPOP k {random.Next(step % 4000 < 3000 ? 4 : 80)}",
            2 or 3 => $"RPOP k {random.Next(step % 4000 < 3000 ? 4 : 80)}",
            4 => $"LSET k {index} {element}",
            5 => $"LINSERT k AFTER {step - random.Next(9)} {element}",
            6 => $"LREM k {random.Next(-1, 2)} {step - random.Next(9)}",
            7 => $"LTRIM k {random.Next(4)} {-1 - random.Next(4)}",
            8 => "RPOPLPUSH k k",
            9 => $"LPOS k {step - random.Next(60)} RANK -1",
            10 => "LRANGE k 0 -1",
            11 => "COPY k copy REPLACE",
            12 => "LRANGE copy 0 -1",
            < 20 => $"LINDEX k {index}",
            _ => $"{end}PUSH k {element}",
        };
    });

    [Theory, MemberData(nameof(Shapes))]
    public void A_stream_answers_as_one_without_an_end_buffer(int seed, int length) => Compare(seed, (random, step) =>
    {
        int recent = Math.Max(1, step - random.Next(40));
        return random.Next(30) switch
        {
            0 or 1 or 2 => $"XDEL k {recent}",
            3 when step % 4000 > 3000 => $"XTRIM k MAXLEN {random.Next(30)}",
            4 => $"XRANGE k {recent} +",
            5 => $"XREVRANGE k {recent} - COUNT 30",
            6 => "XGROUP CREATE k g 0",
            7 => "XREADGROUP GROUP g c STREAMS k >",
            8 => $"XCLAIM k g d 0 {recent}",
            9 => "XINFO STREAM k",
            10 when step % 10 == 0 => "DUMP k",
            _ => $"XADD k {step} f v{new string('e', random.Next(length + 1))}",
        };
    });

    [Theory, Trait("Tier", "2"), MemberData(nameof(Pushes))]
    public void An_end_buffer_writes_fewer_bytes_and_needs_hardly_more_pages(string push)
    {
        var (buffered, plain) = (new TestKeys(), WithoutBuffers());
        for (int i = 0; i < 20_000; i++) Assert.Equal(plain.Run(push), buffered.Run(push));
        Assert.InRange(buffered.WrittenBytes, 1, 0.8 * plain.WrittenBytes);
        Assert.InRange(buffered.Count, 1, 1.02 * plain.Count);
    }

    [Theory, MemberData(nameof(Pushes))]
    public void A_head_of_version_1_gets_an_end_buffer_with_the_next_push(string push)
    {
        var keys = WithoutBuffers();
        byte VersionAfterPush(int _)
        {
            keys.Run(push);
            var head = new ByteBuffer();
            Assert.True(keys.TryRead("k"u8, head));
            return head.Span[0];
        }

        Assert.Equal(1, Enumerable.Range(0, 300).Max(VersionAfterPush));
        keys.Keyspace.EndBufferBytesMax = new TestKeys().Keyspace.EndBufferBytesMax;
        Assert.Equal(2, VersionAfterPush(0));
    }

    [Fact]
    public void Reads_write_nothing_and_removals_leave_no_page_behind()
    {
        var keys = new TestKeys();
        for (int i = 0; i < 130; i++) keys.Run("RPUSH", "k", Text(new byte[300]));
        long written = keys.WrittenBytes;
        foreach (string read in (string[])["LRANGE k 0 -1", "LINDEX k -1", "LPOS k x RANK -1", "DUMP k"]) keys.Run(read);
        Assert.Equal(written, keys.WrittenBytes);
        for (int i = 0; i < 130; i++) keys.Run("LPOP k");
        Assert.Equal(0, keys.Count);
    }

    private static TestKeys WithoutBuffers() => new() { Keyspace = { EndBufferBytesMax = 0 } };

    private static void Compare(int seed, Func<Random, int, string> next)
    {
        var (buffered, plain, random) = (new TestKeys(), WithoutBuffers(), new Random(seed));
        for (int step = 1; step < Loops.Of(12_000); step++)
        {
            string command = next(random, step);
            Assert.Equal((command, plain.Run(command)), (command, buffered.Run(command)));
        }
    }
}
