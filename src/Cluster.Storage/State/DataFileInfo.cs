using System.Globalization;

namespace Cluster.Storage.State;

/// <summary>The manifest's entry for a live data file (docs/formats/shard-manifest.md).</summary>
/// <param name="Id">Random; also in the file itself and in its name.</param>
/// <param name="First">First LSN of the range it covers.</param>
/// <param name="Last">Last LSN of the range. Values of the range that the file omits are dead.</param>
/// <param name="CleanThrough">The file holds no value that was overwritten or deleted at or before this LSN.</param>
/// <param name="Bytes">Length of the file.</param>
/// <param name="Entries">Values and tombstones in it.</param>
/// <param name="Checksum">CRC-32C of the whole file.</param>
internal readonly record struct DataFileInfo(ulong Id, Lsn First, Lsn Last, Lsn CleanThrough, long Bytes, long Entries, uint Checksum)
{
    public const string Prefix = "data-";
    public const string Suffix = ".dat";

    public string Name => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{First.Value:x16}-{Last.Value:x16}-{Id:x16}{Suffix}");

    /// <summary>Whether the name is that of a data file.</summary>
    public static bool IsName(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) && name.EndsWith(Suffix, StringComparison.Ordinal);
}
