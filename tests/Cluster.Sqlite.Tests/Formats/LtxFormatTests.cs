using Cluster.Platform.Checksums;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport;
using Xunit;
using static Cluster.Sqlite.Tests.PageHistory;

namespace Cluster.Sqlite.Tests.Formats;

public sealed class LtxFormatTests
{
    private static readonly Dictionary<LtxProblem, string> BadVectors = new()
    {
        [LtxProblem.FileChecksum] = "bitflip-pagedata filechecksum filechecksum-zero",
        [LtxProblem.PreApplyChecksum] = "delta-missing-prechecksum delta-prechecksum-noflag nochecksum-with-pre snapshot-prechecksum",
        [LtxProblem.Truncated] = "empty truncated-header truncated-page truncated-trailer",
        [LtxProblem.Flags] = "flag-bit0",
        [LtxProblem.Magic] = "magic",
        [LtxProblem.TxIds] = "min-gt-max mintxid0",
        [LtxProblem.PageFlags] = "pageflag",
        [LtxProblem.PageSize] = "pagesize-768",
        [LtxProblem.PostApplyChecksum] = "post-mismatch",
        [LtxProblem.WalPosition] = "salt-without-waloffset walsize-without-waloffset",
        [LtxProblem.TrailingBytes] = "trailing-bytes",
    };

    public static TheoryData<string> Vectors => [.. Fixtures.Table("ltx-vectors/VERDICTS.tsv").Select(row => row[0])];

    public static TheoryData<string> Databases => ["p512", "p1024", "p4096", "p65536", "rnd"];

    [Fact]
    public void The_CRC_of_any_length_equals_that_of_its_single_bytes()
    {
        var bytes = new byte[300];
        new Random(1).NextBytes(bytes);
        ulong expected = 7;
        for (var end = 1; end < bytes.Length; end++)
        {
            Assert.Equal(expected, Crc64Iso.Append(7, bytes.AsSpan(1..end)));
            expected = Crc64Iso.Append(expected, [bytes[end]]);
        }
    }

    [Fact]
    public void Checksums_match_the_published_values()
    {
        Assert.Equal(0x3776C42000000000UL, Crc64Iso.Append(0, "abc"u8));
        Assert.Equal(0xB90956C775A41001, Crc64Iso.Append(0, "123456789"u8));
        Assert.Equal(0xEFB1F44FECD99000, LtxChecksum.OfPage(1, new byte[512]));
    }

    [Theory]
    [MemberData(nameof(Vectors))]
    public void A_vector_is_accepted_or_rejected_for_its_reason(string name)
    {
        LtxProblem? expected = name[..3] == "ok-" ? null : BadVectors.Single(pair => pair.Value.Split(' ').Contains(name[4..^4])).Key;
        Assert.Equal(expected, ProblemOf(Fixtures.Read($"ltx-vectors/{name}")));
    }

    [Fact, Trait("Tier", "2"), Trait("Data", "ltx-v1-litefs")]
    public void A_LiteFS_file_is_rejected_with_its_version() => Assert.Contains("version 1", Assert.Throws<LtxException>(
        () => Decode(File.ReadAllBytes(OutsideData.PathOf("ltx-v1-litefs/000000000000000d-000000000000000d.ltx")))).Message);

    [Theory]
    [MemberData(nameof(Databases))]
    public void Reference_files_decode_and_survive_both_encodings(string name)
    {
        var (reference, database) = (Fixtures.Read($"ltx-tool/{name}.ltx"), Fixtures.Read($"ltx-tool/{name}.db"));
        var checksum = Convert.ToUInt64(Fixtures.Table("ltx-tool/checksums.tsv").Single(row => row[0] == $"{name}.db")[1], 16);
        var header = LtxHeader.Read(reference);
        var encoded = Enum.GetValues<LtxPageEncoding>().Select(encoding => Encode(header, database, encoding, checksum));
        foreach (var file in encoded.Append(reference))
        {
            Assert.Equal(database, Decode(file));
            Assert.Equal(reference[..LtxHeader.Bytes], file[..LtxHeader.Bytes]);
            var page = new byte[header.PageSize];
            Assert.True(LtxPageIndex.TryReadPage(new MemoryStream(file), header.Commit, page));
            Assert.Equal(database[^page.Length..], page);
            Assert.False(LtxPageIndex.TryReadPage(new MemoryStream(file), header.Commit + 1, page));
        }
    }

    [Fact, Trait("Tier", "2"), Trait("Needs", "lz4")]
    public void The_lz4_tool_reads_every_page_that_is_written_by_default()
    {
        foreach (string name in Databases)
        {
            using var decoder = new LtxDecoder(new MemoryStream(Merge(Fixtures.Read($"ltx-tool/{name}.ltx"))));
            var frames = new List<byte>();
            while (decoder.MoveNext())
                frames.AddRange(decoder.Frame[LtxFormat.PageHeaderBytes..]);
            Assert.Equal(Fixtures.Read($"ltx-tool/{name}.db"), Tool.Run("lz4", [.. frames], "-dc"));
        }
    }

    [Theory]
    [InlineData(LtxProblem.PageOrder, 2, 9, new uint[] { 3, 2 })]
    [InlineData(LtxProblem.PageOrder, 2, 9, new uint[] { 3, 3 })]
    [InlineData(LtxProblem.PageBeyondCommit, 2, 9, new uint[] { 10 })]
    [InlineData(LtxProblem.PageBeyondCommit, 2, 0, new uint[] { 1 })]
    [InlineData(LtxProblem.LockPage, 2, 3_000_000, new uint[] { 2_097_153 })]
    [InlineData(LtxProblem.MissingPage, 1, 3, new uint[] { 1, 3 })]
    [InlineData(LtxProblem.MissingPage, 1, 3, new uint[] { 1, 2 })]
    public void Wrong_page_sequences_are_neither_read_nor_written(LtxProblem problem, ulong id, uint commit, uint[] pages)
    {
        Assert.Equal(problem, ProblemOf(new RawLtx(Header(id, commit), pages).ToBytes()));
        using var encoder = new LtxEncoder(Stream.Null, Header(id, commit));
        Assert.Equal(problem, Assert.Throws<LtxException>(() =>
        {
            Array.ForEach(pages, number => encoder.WritePage(number, new byte[512]));
            encoder.Finish();
        }).Problem);
    }

    [Theory]
    [InlineData(LtxPageEncoding.Frame)]
    [InlineData(LtxPageEncoding.Block)]
    public void Wrong_lengths_and_indexes_are_rejected_despite_a_correct_checksum(LtxPageEncoding encoding)
    {
        var valid = new RawLtx(Header(2, 9), 2, 5) { Encoding = encoding };
        Assert.Null(ProblemOf(valid.ToBytes()));
        Assert.Equal(LtxProblem.Compression, ProblemOf((valid with { ExtraPageBytes = -1 }).ToBytes()));
        Assert.Equal(LtxProblem.Compression, ProblemOf((valid with { ExtraPageBytes = 1 }).ToBytes()));
        Assert.Equal(LtxProblem.Index, ProblemOf((valid with { ExtraIndexOffset = 1 }).ToBytes()));
        Assert.Equal(LtxProblem.Index, ProblemOf((valid with { ExtraIndexSize = 1 }).ToBytes()));
        Assert.Equal(LtxProblem.PostApplyChecksum, ProblemOf((valid with { PostApplyChecksum = LtxChecksum.Empty }).ToBytes()));
    }

    [Theory]
    [InlineData(16_385)]
    [InlineData(16_386)]
    public void A_snapshot_is_complete_without_the_lock_page(uint commit)
    {
        var rules = new LtxPageRules(Header(1, commit, 65536));
        foreach (var number in Enumerable.Range(1, (int)commit).Except([16_385]))
            rules.Add((uint)number, []);
        Assert.Null(Record.Exception(() => rules.Finish(0)));
    }

    [Fact]
    public void An_index_that_spills_to_disk_is_complete()
    {
        var file = Encode(Header(1, 80_000), new byte[80_000 * 512]);
        Assert.Null(ProblemOf(file));
        Assert.True(LtxPageIndex.TryReadPage(new MemoryStream(file), 79_999, new byte[512]));
    }

    [Fact]
    public void Merging_in_any_overlapping_groups_gives_the_latest_database()
    {
        for (var seed = 0; seed < Loops.Of(100); seed++)
        {
            var history = new PageHistory(seed, checksums: seed % 2 == 0);
            var files = Enumerable.Range(0, 20).Select(_ => history.Next()).ToArray();
            var split = 3 + (seed % 15);
            var merged = Merge(Merge(files[..split]), Merge(files[(split - (seed % 3))..]));
            Assert.Equal(history.Latest, Decode(merged));
            Assert.Equal(Merge(files), merged);
            Assert.Equal((Second(20), seed % 2 == 0), (LtxHeader.Read(merged).Timestamp, LtxHeader.Read(merged).HasChecksums));
        }
    }

    [Fact]
    public void A_merge_rejects_gaps_foreign_files_and_partial_changes_of_the_page_size()
    {
        var history = new PageHistory(1, checksums: true);
        var (first, second, third) = (history.Next(4), history.Next(4), history.Next(4));
        Assert.Equal(LtxProblem.NotContiguous, Problem(first, third));
        Assert.Equal(LtxProblem.NotContiguous, Problem(second, second));
        Assert.Equal(LtxProblem.PreApplyChecksum, Problem(new PageHistory(2, checksums: true).Next(4), second));
        Assert.Equal(LtxProblem.PageSize, Problem(second, new RawLtx(Header(3, 4, 1024), 1).ToBytes()));

        static LtxProblem Problem(params byte[][] files) => Assert.Throws<LtxException>(() => Merge(files)).Problem;
    }

    internal static byte[] Merge(params byte[][] files)
    {
        var output = new MemoryStream();
        var inputs = files.Select(file => new LtxDecoder(new MemoryStream(file))).ToList();
        new LtxMerge(inputs).WriteTo(output);
        inputs.ForEach(input => input.Dispose());
        return output.ToArray();
    }

    internal static byte[] Encode(LtxHeader header, byte[] database, LtxPageEncoding encoding = default, ulong checksum = 0)
    {
        var output = new MemoryStream();
        using var encoder = new LtxEncoder(output, header, encoding);
        for (var i = 0; i < header.Commit; i++)
            encoder.WritePage((uint)i + 1, database.AsSpan(i * header.PageSize, header.PageSize));
        encoder.Finish(checksum);
        return output.ToArray();
    }

    internal static byte[] Decode(byte[] file)
    {
        using var decoder = new LtxDecoder(new MemoryStream(file));
        var pages = new MemoryStream();
        while (decoder.MoveNext())
            pages.Write(decoder.Page);
        return pages.ToArray();
    }

    private static LtxProblem? ProblemOf(byte[] file) =>
        ((LtxException?)Record.Exception(() => LtxDecoder.Verify(new MemoryStream(file))))?.Problem;
}
