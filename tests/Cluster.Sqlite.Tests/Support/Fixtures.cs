using System.Globalization;
using System.IO.Compression;

namespace Cluster.Sqlite.Tests;

/// <summary>The files of tests/fixtures/sqlite.</summary>
internal static class Fixtures
{
    public static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, "fixtures", name);

    public static byte[] Read(string name) => File.ReadAllBytes(PathOf(name));

    public static string[][] Table(string name) => [.. File.ReadLines(PathOf(name)).Select(line => line.Split('\t'))];

    public static DateTimeOffset Time(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);

    public static byte[] Database(string set, object name)
    {
        using var packed = new GZipStream(File.OpenRead(PathOf($"{set}/expected/{name}.db.gz")), CompressionMode.Decompress);
        return packed.ReadAll();
    }

    /// <summary>Copies a replica and restores the modification times, which git does not keep.</summary>
    public static void CopyReplica(string set, string folder, Func<byte[], byte[]>? transform = null)
    {
        foreach (var row in Table($"{set}/files.tsv"))
        {
            var path = Path.Combine(folder, row[0]);
            var content = Read($"{set}/replica/{row[0]}");
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllBytes(path, transform?.Invoke(content) ?? content);
            File.SetLastWriteTimeUtc(path, Time(row[2]).UtcDateTime);
        }
    }

    public static byte[] ReadAll(this Stream source)
    {
        var copy = new MemoryStream();
        source.CopyTo(copy);
        return copy.ToArray();
    }
}
