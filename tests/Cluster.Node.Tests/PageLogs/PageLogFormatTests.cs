using System.Buffers.Binary;
using Cluster.Actors.PageLogs;
using Cluster.Storage.Checksums;
using Xunit;

namespace Cluster.Node.Tests.PageLogs;

public class PageLogFormatTests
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

    [Fact]
    public void Damage_under_a_valid_checksum_gives_a_sound_value_or_the_typed_error()
    {
        int inputs = int.TryParse(Environment.GetEnvironmentVariable("CLUSTER_FUZZ_INPUTS"), out int given) ? given : 3000;
        var random = new Random(1);
        for (int i = 0; i < inputs; i++)
        {
            bool isHead = i % 2 == 0;
            byte[] value = isHead ? PageLogFormat.Write(Head) : PageLogFormat.Write(Entry);
            if (random.Next(8) == 0) Array.Resize(ref value, 5 + 8 * random.Next(30));
            value[random.Next(value.Length)] = (byte)random.Next(256);
            BinaryPrimitives.WriteUInt32LittleEndian(value.AsSpan(^4), Crc32C.Compute(value.AsSpan(..^4)));
            try
            {
                if (isHead) Assert.True(PageLogFormat.ReadHead(value).Levels.All(level => level.Start <= level.End));
                else Assert.Equal(value, PageLogFormat.Write(PageLogFormat.ReadEntry(0, value)));
            }
            catch (PageLogException e)
            {
                Assert.Equal(PageLogProblem.Unreadable, e.Problem);
            }
        }
    }

    private static byte[] Golden(string name) => File.ReadAllBytes(Repository.Path("tests", "fixtures", "page-log-v1", name + ".bin"));
}
