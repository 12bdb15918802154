using Cluster.TestSupport;
using Xunit;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Cluster.Sqlite.Tests.Formats;

public class SqliteWalReaderTests
{
    [Theory, Trait("Tier", "2"), Trait("Data", "wal")]
    [InlineData("ok", "1/0 2/2 2/2")]
    [InlineData("salt-mismatch", "1/0")]
    [InlineData("frame-checksum-mismatch", "1/0")]
    [InlineData("frame-salts", "2/2 2/2")]
    public void Reading_stops_at_the_first_invalid_frame(string name, string frames) => Assert.Equal(frames, Frames(Vector(name)));

    [Fact, Trait("Tier", "2"), Trait("Data", "wal")]
    public void Reading_continues_after_a_frame_of_the_same_WAL_only()
    {
        var reader = SqliteWalReader.Open(new MemoryStream(Vector("ok")))!;
        Assert.True(reader.TrySkipTo(2));
        Assert.True(reader.TryRead(out var frame));
        Assert.Equal(Vector("ok")[(8272 + 24)..], frame.Page.ToArray());
        Assert.False(reader.TrySkipTo(4));
        Assert.False(SqliteWalReader.Open(new MemoryStream(Vector("salt-mismatch")))!.TrySkipTo(2));
    }

    [Fact]
    public void Big_endian_checksums_are_read() => Assert.Equal("1/1 2/2", Frames(Build(magic: 0x377F0683)));

    [Theory]
    [InlineData(0x377F0684, 3007000, 512, "magic")]
    [InlineData(0x377F0682, 3007001, 512, "version")]
    [InlineData(0x377F0682, 3007000, 1 << 30, "page size")]
    public void An_unknown_header_is_rejected_with_its_reason(uint magic, uint version, uint pageSize, string reason) =>
        Assert.Contains(reason, Assert.Throws<InvalidDataException>(() => Frames(Build(magic, version, pageSize))).Message);

    [Fact]
    public void Damage_ends_the_WAL_at_the_damaged_frame()
    {
        byte[] intact = Build();
        var random = new Random(1);
        int inputs = Loops.Of(20_000);
        for (int i = 0; i < inputs; i++)
        {
            int at = random.Next(4, intact.Length);
            byte[] damaged = intact[..(random.Next(2) == 0 ? intact.Length : random.Next(at, intact.Length))];
            if (at < damaged.Length) damaged[at] ^= (byte)random.Next(1, 256);
            Assert.Equal(at < 32 ? null : at < 32 + 536 ? "" : "1/1", Frames(damaged));
        }
    }

    private static byte[] Vector(string name) => File.ReadAllBytes(OutsideData.PathOf($"wal/{name}.wal"));

    private static string? Frames(byte[] wal)
    {
        if (SqliteWalReader.Open(new MemoryStream(wal)) is not { } reader) return null;
        List<string> frames = [];
        while (reader.TryRead(out var frame)) frames.Add($"{frame.PageNumber}/{frame.Commit}");
        Assert.False(reader.TryRead(out _));
        return string.Join(' ', frames);
    }

    /// <summary>Two commits of one page each, with the checksum as SQLite's documentation gives it.</summary>
    private static byte[] Build(uint magic = 0x377F0682, uint version = 3007000, uint pageSize = 512)
    {
        uint first = 0, second = 0;
        uint[] header = [magic, version, pageSize, 0, 11, 22];
        List<uint> words = [.. header, .. Sum(header)];
        for (uint number = 1; number <= 2; number++)
        {
            uint[] page = [.. Enumerable.Range(0, 128).Select(i => (uint)i * 2654435761 * number)];
            words.AddRange([number, number, 11, 22, .. Sum([number, number, .. page]), .. page]);
        }

        return [.. words.SelectMany(word => BitConverter.GetBytes(ReverseEndianness(word)))];

        uint[] Sum(uint[] input)
        {
            foreach (uint[] pair in input.Select(word => magic % 2 == 1 ? word : ReverseEndianness(word)).Chunk(2))
            {
                first += pair[0] + second;
                second += pair[1] + first;
            }

            return [first, second];
        }
    }
}
