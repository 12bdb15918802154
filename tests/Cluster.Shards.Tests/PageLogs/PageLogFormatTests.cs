using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Platform.Checksums;
using Cluster.Shards.PageLogs;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Shards.Tests.PageLogs;

public class PageLogFormatTests(ITestOutputHelper output)
{
    private static readonly PageLogHead Head =
        new PageLogHead { Revision = 20, ClearedIn = 1, Generation = 3, Nonce = 77, Holder = new("00010203-0405-0607-0809-0a0b0c0d0e0f") }
            .With(0, new PageLogLevel(4, 9, 9, 5000, 0, 0)).With(9, new PageLogLevel(0, 1, 4, 8000, 9, 2));

    private static readonly PageLogEntry Entry = new(9, 1, 4, 8000, DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_123));

    [Fact]
    public void Values_match_the_golden_files()
    {
        Assert.Equal(Golden("head"), PageLogFormat.Write(Head));
        Assert.Equal(Golden("head"), PageLogFormat.Write(PageLogFormat.ReadHead(Golden("head"))));
        Assert.Equal(Golden("entry"), PageLogFormat.Write(Entry));
        Assert.Equal(Entry, PageLogFormat.ReadEntry(9, Golden("entry")));
        Assert.Equal(Golden("request"), PageLogFormat.WriteRequest(3));
        Assert.Equal(3, PageLogFormat.ReadRequest(Golden("request")));
    }

    [Fact]
    public void Batons_match_the_golden_files()
    {
        long[] ids = [1, -2, 0x0102030405060708];
        Assert.Equal(Golden("batons"), PageLogFormat.WriteBatons(ids));
        Assert.Equal(ids, PageLogFormat.ReadBatons(Golden("batons")));
        Assert.Equal(Golden("batons-key"), PageLogFormat.BatonsKey("sqlite/app"));
    }

    [Fact]
    public void Keys_match_the_golden_file()
    {
        const string log = "sqlite/app";
        byte[][] keys =
        [
            PageLogFormat.HeadKey(log), PageLogFormat.RequestKey(log),
            PageLogFormat.EntryKey(log, 9, 10), PageLogFormat.PartKey(log, 9, 40, 11),
        ];
        Assert.Equal(Golden("keys"), keys.SelectMany(key => key.Append((byte)'\n')));
    }

    [Fact]
    public void Every_flipped_bit_and_every_truncation_is_rejected()
    {
        for (int bit = 0; bit < 8 * Golden("head").Length; bit++)
        {
            byte[] value = PageLogFormat.Write(Head);
            Assert.Throws<PageLogException>(() => PageLogFormat.ReadHead(value[..(bit / 8)]));
            value[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.Throws<PageLogException>(() => PageLogFormat.ReadHead(value));
        }
    }

    [Theory]
    [InlineData("head")]
    [InlineData("entry")]
    [InlineData("request")]
    public void Damage_under_a_valid_checksum_gives_a_sound_value_or_the_typed_error(string kind)
    {
        int inputs = Loops.Of(3000);
        var random = new Random(1);
        byte[] golden = Golden(kind);
        int rejected = 0;
        for (int i = 0; i < inputs; i++)
        {
            byte[] value = [.. golden];
            if (random.Next(8) == 0) Array.Resize(ref value, 5 + 8 * random.Next(30));
            for (int bytes = random.Next(1, 5); bytes > 0; bytes--) value[random.Next(value.Length)] = (byte)random.Next(256);
            BinaryPrimitives.WriteUInt32LittleEndian(value.AsSpan(^4), Crc32C.Compute(value.AsSpan(..^4)));
            try
            {
                if (!IsSound(kind, value)) Assert.Fail($"input {i}: {Convert.ToHexString(value)}");
            }
            catch (PageLogException e)
            {
                Assert.Equal(PageLogProblem.Unreadable, e.Problem);
                rejected++;
            }
        }

        output.WriteLine($"{inputs} inputs, {rejected} rejected");
        Assert.InRange(rejected, inputs / 10, inputs - (inputs / 10));
    }

    private static bool IsSound(string kind, byte[] value) => kind switch
    {
        "head" => PageLogFormat.ReadHead(value) is var head && head.Levels.All(level => level.Start <= level.End)
            && PageLogFormat.ReadHead(PageLogFormat.Write(head)).Levels.SequenceEqual(head.Levels),
        "entry" => PageLogFormat.Write(PageLogFormat.ReadEntry(0, value)).SequenceEqual(value),
        _ => PageLogFormat.WriteRequest(PageLogFormat.ReadRequest(value)).SequenceEqual(value),
    };

    private static byte[] Golden(string name) => File.ReadAllBytes(Repository.Path("tests", "fixtures", "page-log-v1", name + ".bin"));
}
