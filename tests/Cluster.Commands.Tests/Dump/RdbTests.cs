using Cluster.Commands.Collections;
using Cluster.Commands.Dump;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Tests.Dump;

public class RdbTests
{
    private static readonly int[] Versions = [DumpFormat.Redis72, DumpFormat.Redis74, DumpFormat.Valkey9];

    /// <summary>A zipmap, three ziplists, text scores, a listpack with times, a stream of Redis 8.8, LZF and a module's key.</summary>
    private static readonly byte[] OtherEncodings =
    [
        .. "REDIS0014"u8, .. Convert.FromHexString(
            "09016108010166010176" + "00ff" + "0e0162" + "0111110000000d0000000200000161030162ff"
            + "0d0163" + "11110000000d0000000200000166030176ff" + "0c0164" + "13130000000d000000020000016d0303312e35ff"
            + "030165" + "01016dfe" + "190166" + "0500000000000000" + "0f0f00000003008166028176020501ff"
            + "1b0167" + "0110000000000000000100000000000000011d1d0000000a0001010001010181660200010201000100018176020401ff"
            + "01010101010000010040644064000000" + "000168" + "c3040400612000" + "070169" + "8145e25238df912c00" + "020105017800"
            + "ff0000000000000000"),
    ];

    [Fact]
    public void Random_keys_are_read_as_they_were_written_however_the_bytes_arrive()
    {
        for (int seed = 0; seed < Loops.Of(150); seed++)
        {
            var (file, written) = RandomFile(seed, longest: seed % 10 == 0 ? 70_000 : 300);
            Assert.Equal(written, Read(new Trickle(file, new Random(seed))));
        }
    }

    [Fact]
    public void Encodings_that_are_never_written_are_read() => Assert.Equal(
        "0 a 0|f v 0|0 b 0|a  0|b  0|0 c 0|f v 0|0 d 0|m \0\0\0\0\0\0ø? 0|0 e 0|m \0\0\0\0\0\0ð\u007f 0|0 f 0|f v 5|"
        + "0 g 0|1-1 \u0001f\u0001v|1-1 0-0 1|100 100 0 0|100 100 0 0|0 h 0|aaaa  0|ReJSON-RL",
        string.Join('|', Read(new MemoryStream(OtherEncodings))));

    [Fact]
    public void Every_truncation_and_every_changed_byte_is_noticed()
    {
        for (int seed = 0; seed < 6; seed++)
        {
            var (file, random) = (RandomFile(seed, longest: 10).File, new Random(seed));
            for (int at = 0; at < file.Length; at++)
            {
                Assert.Throws<EndOfStreamException>(() => Read(new MemoryStream(file, 0, at)));
                byte[] changed = [.. file];
                changed[at] ^= (byte)random.Next(1, 256);
                // The first versions have no checksum, so damage to the version can hide it.
                if (at is not (7 or 8)) Assert.False(IsReadable(changed), $"seed {seed}, offset {at}");
            }
        }
    }

    [Fact]
    public void Damage_without_a_checksum_ends_in_a_format_error_or_in_other_content()
    {
        var random = new Random(1);
        int refused = Enumerable.Range(0, 5000).Count(round =>
        {
            byte[] changed = [.. OtherEncodings];
            for (int i = 0; i <= round % 3; i++) changed[random.Next(changed.Length)] = (byte)random.Next(256);
            return !IsReadable(changed);
        });
        Assert.InRange(refused, 2500, 4999);
    }

    [Theory]
    [InlineData("00016b80fffffff0")]
    [InlineData("00016b817fffffffffffffff")]
    [InlineData("00016bc3028003000000")]
    [InlineData("04016b817fffffffffffffff")]
    [InlineData("0f016b00000000010167000080ffffffff")]
    public void A_huge_length_allocates_nothing(string record)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.False(IsReadable([.. "REDIS0009"u8, .. Convert.FromHexString(record)]));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    private static bool IsReadable(byte[] file)
    {
        var failure = Record.Exception(() => Read(new MemoryStream(file)));
        Assert.True(failure is null or DumpFormatException or EndOfStreamException, failure?.Message);
        return failure is null;
    }

    private static List<string> Read(Stream file)
    {
        var read = new Lines();
        for (var reader = new RdbReader(new ByteSource(file)); reader.TryNext(out var item);)
        {
            bool isKey = item.Kind == RdbItemKind.Key;
            read.Add(isKey ? $"{item.Database} {TestKeys.Text(item.Name)} {item.ExpiresAt}" : TestKeys.Text(item.Text));
            if (isKey) Assert.True(reader.TryReadValue(item.Type, read));
        }

        return read;
    }

    /// <summary>Some keys are spilled, and some are begun and never ended.</summary>
    private static (byte[] File, List<string> Written) RandomFile(int seed, int longest)
    {
        var (random, file, written, version) = (new Random(seed), new MemoryStream(), new Lines(), Versions[seed % 3]);
        var writer = new RdbWriter(file, version);
        for (int key = 0; key < 8; key++)
        {
            var type = DumpTypes.For((KeyType)random.Next(6), hasFieldTimes: random.Next(2) == 0, version);
            var (database, expiresAt, content) = (random.Next(3), random.Next(2) * random.NextInt64(), random.Next());
            Fill(writer.BeginKey(database, TestKeys.Bytes($"{key}"), expiresAt, type), type, new Random(content), longest);
            if (random.Next(2) == 0) writer.Spill();
            if (random.Next(5) == 0) continue;
            writer.EndKey();
            written.Add($"{database} {key} {expiresAt}");
            Fill(written, type, new Random(content), longest);
        }

        writer.End();
        return (file.ToArray(), written);
    }

    private static void Fill(IValueSink to, DumpType type, Random random, int longest)
    {
        var id = StreamId.Zero;
        for (int left = type == DumpType.String ? 1 : random.Next(1, longest == 300 ? 150 : 5); left > 0; left--)
        {
            var items = new ByteBuffer();
            for (int i = 2 * random.Next(1, 3); i > 0; i--) StoredStream.AppendItem(items, i == 2 ? "f"u8 : Text());
            if (type == DumpType.Stream) to.Entry(id = new(id.Millis + 1 + (ulong)random.Next(), (ulong)random.NextInt64()), items.Span);
            else if (type == DumpType.SortedSet) to.Element(Text(), BitConverter.GetBytes(random.NextDouble()));
            else to.Element(Text(), type < DumpType.Hash ? [] : Text(), type.HasFieldTimes() ? random.Next(2) * random.NextInt64() : 0);
        }

        if (type != DumpType.Stream) return;
        to.Counters(new StreamCounters(id, new(1, 2), random.Next()));
        for (int i = 0, count = random.Next(12); i < count; i++)
        {
            if (i % 6 == 0) to.Group([(byte)i], id, random.Next(-1, 3));
            if (i % 2 == 0) to.Consumer([(byte)i], random.Next(), random.Next(-1, 3));
            if (random.Next(3) > 0) to.Pending(new((ulong)random.Next(), (ulong)i), random.Next(), random.Next());
        }

        byte[] Text() => TestKeys.Bytes(random.Next(2) == 0
            ? $"{random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64)}"
            : new string((char)random.Next(256), random.Next(longest)));
    }

    private sealed class Trickle(byte[] bytes, Random random) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(buffer.Length, 1 << random.Next(12))]);
    }

    private sealed class Lines : List<string>, IValueSink
    {
        public void Element(ReadOnlySpan<byte> element, ReadOnlySpan<byte> value, long expiresAt) =>
            Add($"{TestKeys.Text(element)} {TestKeys.Text(value)} {expiresAt}");

        public void Entry(StreamId id, ReadOnlySpan<byte> items) => Add($"{Text(id)} {TestKeys.Text(items)}");

        public void Counters(StreamCounters counters) => Add($"{Text(counters.Last)} {Text(counters.MaxDeleted)} {counters.Added}");

        public void Group(ReadOnlySpan<byte> name, StreamId last, long entriesRead) =>
            Add($"{TestKeys.Text(name)} {Text(last)} {entriesRead}");

        public void Consumer(ReadOnlySpan<byte> name, long seenAt, long activeAt) => Add($"{TestKeys.Text(name)} {seenAt} {activeAt}");

        public void Pending(StreamId id, long deliveredAt, long deliveries) => Add($"{Text(id)} {deliveredAt} {deliveries}");

        public void Released(StreamId id, long deliveries) => Add($"released {Text(id)} {deliveries}");

        public void Producers(ProducerState state) => Add($"{state.Seconds} {state.IdsMax} {state.Added} {state.Duplicates}");

        public void Idempotent(scoped IdempotentId id) => Add($"{TestKeys.Text(id.Producer)} {TestKeys.Text(id.Name)} {Text(id.Entry)}");

        private static string Text(StreamId id) => $"{id.Millis}-{id.Sequence}";
    }
}
