using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Cluster.Platform;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Archive.Tests.Layout;

/// <summary>The serializer writes the bytes that earlier releases wrote, and calls every malformed document damaged.</summary>
public sealed class StoredJsonTests
{
    private static readonly string Fixtures = Repository.Path("tests", "fixtures");

    [Fact]
    public void Each_golden_metadata_object_is_written_again_byte_for_byte()
    {
        var objects = Golden().Concat(OfLastRelease()).Where(file => IsMetadata(file.Bytes)).ToList();
        Assert.InRange(objects.Count, 71, int.MaxValue);
        Assert.All(objects, file => Assert.Equal(Encoding.UTF8.GetString(file.Bytes), Encoding.UTF8.GetString(Rewrite(file))));
    }

    [Fact]
    public void The_mark_of_a_standby_is_written_again_byte_for_byte()
    {
        var marks = OfLastRelease().Where(file => Path.GetFileName(file.Name) == RestoreMark.FileName).ToList();
        Assert.NotEmpty(marks);
        foreach (var (_, bytes) in marks)
        {
            using TemporaryFolder from = new(), to = new();
            File.WriteAllBytes(Path.Combine(from.Path, RestoreMark.FileName), bytes);
            RestoreMark.Read(CurrentPlatform.Files, from.Path)!.Write(CurrentPlatform.Files, to.Path);
            Assert.Equal(bytes, File.ReadAllBytes(Path.Combine(to.Path, RestoreMark.FileName)));
        }
    }

    [Fact]
    public void A_value_of_the_wrong_type_at_any_place_is_damage_and_no_other_exception()
    {
        var files = Golden().Where(file => IsMetadata(file.Bytes)).Select(file => (file.Name, Root: JsonNode.Parse(file.Bytes[..^65])!));
        int refused = 0;
        foreach (var (name, root) in files.DistinctBy(file => string.Join(' ', Below(file.Root).Select(ShapeOf).Distinct())))
        {
            foreach (var place in Below(root).Select(node => node.GetPath()).DistinctBy(WithoutIndexes).ToList())
            {
                foreach (string wrong in (string[])["null", "{}", "[]"])
                {
                    var changed = root.DeepClone();
                    Below(changed).First(node => node.GetPath() == place).ReplaceWith(JsonNode.Parse(wrong));
                    byte[] line = Encoding.UTF8.GetBytes(changed.ToJsonString() + "\n");
                    byte[] seal = Encoding.ASCII.GetBytes(Convert.ToHexStringLower(SHA256.HashData(line)) + "\n");
                    var error = Record.Exception(() => Rewrite((name, [.. line, .. seal])));
                    Assert.True(error is null or ArchiveException, $"{place} = {wrong} in {name}: {error}");
                    if (error is not null) refused++;
                }
            }
        }

        Assert.InRange(refused, 100, int.MaxValue);

        static string ShapeOf(JsonNode node) => WithoutIndexes(node.GetPath());

        static string WithoutIndexes(string path) => string.Concat(path.Where(letter => !char.IsDigit(letter)));
    }

    private static IEnumerable<JsonNode> Below(JsonNode node)
    {
        IEnumerable<JsonNode?> children = node switch
        {
            JsonObject fields => fields.Select(field => field.Value),
            JsonArray items => items,
            _ => [],
        };
        return children.OfType<JsonNode>().SelectMany(child => Below(child).Prepend(child));
    }

    private static bool IsMetadata(byte[] bytes) => bytes.AsSpan().StartsWith("{\"format\":\"cluster-archive"u8);

    /// <summary>The name of an object is its path below the generation's folder.</summary>
    private static byte[] Rewrite((string Name, byte[] Bytes) file)
    {
        string name = Regex.Replace(file.Name.Replace('\\', '/'), "^(.*[0-9a-f]{32}/[0-9a-f]{16}|archive-lease-checks)/", "");
        switch (ArchiveNames.KindOf(name))
        {
            case ArchiveNameKind.Lease:
                return ArchiveLeaseDocument.Decode(file.Bytes, name).Encode();
            case ArchiveNameKind.Info:
                return ArchiveInfo.Decode(file.Bytes, name).Encode();
            default:
                var side = ArchiveObjectCodec.Decode(file.Bytes, name);
                byte[]? content = side.Files is [{ IsInline: true }] ? ArchiveObjectCodec.ContentOf(file.Bytes, name) : null;
                return ArchiveObjectCodec.Encode(side, content);
        }
    }

    private static IEnumerable<(string Name, byte[] Bytes)> Golden() => Directory.EnumerateDirectories(Fixtures, "archive-*")
        .SelectMany(folder => Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories))
        .Order(StringComparer.Ordinal)
        .Select(path => (Path.GetRelativePath(Fixtures, path), File.ReadAllBytes(path)));

    /// <summary>The small files of its corpus.</summary>
    private static IEnumerable<(string Name, byte[] Bytes)> OfLastRelease()
    {
        using var packed = File.OpenRead(Path.Combine(Fixtures, "corpus", "0.6.0-start.tar.br"));
        using var reader = new TarReader(new BrotliStream(packed, CompressionMode.Decompress));
        while (reader.GetNextEntry() is { } entry)
        {
            if (entry.DataStream is null || entry.Length > 1 << 20) continue;
            byte[] bytes = new byte[entry.Length];
            entry.DataStream.ReadExactly(bytes);
            yield return (entry.Name, bytes);
        }
    }
}
