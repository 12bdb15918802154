using System.Text;
using Cluster.ObjectStores.Age;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Sqlite.Tests.Formats;

/// <summary>Decoders get damaged copies of valid files.</summary>
public sealed class LtxPropertyTests(ITestOutputHelper output)
{
    private static readonly int Inputs = Loops.Of(20_000);

    private readonly byte[][] _files = [.. Enumerable.Range(0, 8).SelectMany(seed =>
    {
        var history = new PageHistory(seed, checksums: seed % 2 == 0);
        return new[] { history.Next(1), history.Next(2) };
    })];

    [Fact]
    public void The_decoder_returns_the_original_content_or_its_own_error() => Run<LtxException>(_files, (original, input) =>
    {
        Assert.Equal(LtxDecoder.Verify(new MemoryStream(input)), LtxHeader.Read(original));
        Assert.True(LtxFormatTests.Decode(input).AsSpan().SequenceEqual(LtxFormatTests.Decode(original)));
    });

    [Fact]
    public void The_index_returns_a_page_or_its_own_error()
    {
        byte[] page = new byte[512], expected = new byte[512];
        Run<LtxException>(_files, (original, input) =>
        {
            // Only the frame encoding has a checksum per page.
            var commit = LtxHeader.Read(original).Commit;
            if (LtxPageIndex.TryReadPage(new MemoryStream(input), commit, page)
                && LtxPageFrame.EncodingOf(original.AsSpan(LtxHeader.Bytes)) == LtxPageEncoding.Frame)
                Assert.True(LtxPageIndex.TryReadPage(new MemoryStream(original), commit, expected)
                    && page.AsSpan().SequenceEqual(expected));
        });
    }

    [Fact]
    public void The_armor_reader_accepts_only_canonical_text()
    {
        Run<AgeException>([.. Enumerable.Range(46, 6).Select(length => Armor(_files[0][..length]))], (_, input) =>
        {
            var canonical = Armor(new AgeArmorReader(new MemoryStream(input)).ReadAll());
            Assert.True(canonical.Where(letter => letter > ' ').SequenceEqual(input.Where(letter => letter > ' ')));
        });

        static byte[] Armor(byte[] content) => System.Security.Cryptography.PemEncoding.WriteUtf8("AGE ENCRYPTED FILE"u8, content);
    }

    [Fact]
    public void The_age_header_parser_accepts_only_text_that_the_MAC_covers()
    {
        byte[] file = Fixtures.Read("age-cli/empty.age");
        Run<AgeException>([file[..^32]], (_, input) =>
        {
            var header = new AgeHeaderParser(new MemoryStream(input).ReadByte);
            header.Parse();
            byte[] canonical = [.. header.Text, .. Encoding.ASCII.GetBytes($" {Convert.ToBase64String(header.Mac).TrimEnd('=')}\n")];
            Assert.True(input.AsSpan().StartsWith(canonical));
        });
    }

    private static byte[] Damage(byte[] bytes, Random random)
    {
        var at = random.Next(bytes.Length);
        var end = Math.Min(bytes.Length, at + random.Next(1, 9));
        var copy = bytes[..];
        switch (random.Next(8))
        {
            case 0: return bytes[..(at + 1)];
            case 1: return [.. bytes.AsSpan(..end), .. bytes.AsSpan(at)];
            case 2: return [.. bytes.AsSpan(..(at + 1)), .. bytes.AsSpan(end)];
            case 3: random.NextBytes(copy.AsSpan(at..end)); break;
            case 4: copy.AsSpan(at..end).Fill((byte)-random.Next(2)); break;
            default: copy[at] ^= (byte)(1 << random.Next(8)); break;
        }

        return copy;
    }

    private void Run<TError>(byte[][] samples, Action<byte[], byte[]> check)
        where TError : StorageException
    {
        var random = new Random(19);
        var rejected = 0;
        for (var i = 0; i < Inputs; i++)
        {
            var original = samples[i % samples.Length];
            var input = Damage(random.Next(4) == 0 ? Damage(original, random) : original, random);
            try
            {
                check(original, input);
            }
            catch (TError)
            {
                rejected++;
            }
            catch (Exception error)
            {
                Assert.Fail($"input {i}, {Convert.ToHexString(input)}, made from {Convert.ToHexString(original)}: {error}");
            }
        }

        output.WriteLine($"{Inputs} inputs, {rejected} rejected");
        Assert.InRange(rejected, Inputs / 4, Inputs);
    }
}
