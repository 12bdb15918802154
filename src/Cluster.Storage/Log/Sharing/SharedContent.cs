using Cluster.Storage.Integrity.Mending;

namespace Cluster.Storage.Log.Sharing;

/// <summary>What a file of the shared WAL holds for each shard.</summary>
/// <param name="Damage">Why entries that were synced may be missing, or null.</param>
/// <param name="IsTorn">Its last round is incomplete, and is left out.</param>
internal sealed record SharedContent(ILookup<int, SharedEntry> Entries, string? Damage, bool IsTorn)
{
    public static SharedContent Lost(string damage) =>
        new(Enumerable.Empty<SharedEntry>().ToLookup(static entry => entry.Shard), damage, IsTorn: false);

    /// <summary>Blocks.</summary>
    public static SharedContent Read(IFileLayer files, string path)
    {
        using var file = files.Open(path, FileOpening.Read);
        var bytes = new byte[Math.Min(file.Length, SharedFile.BytesMax)];
        var isReadable = true;
        try
        {
            file.Read(0, bytes);
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.Io)
        {
            isReadable = false;
            new ZeroFilledFile(file).Read(0, bytes);
        }

        var entries = new List<SharedEntry>();
        var isWhole = SharedFormat.Read(bytes, entries, out var isTorn);
        var damage = isWhole && isReadable ? null : $"{path} is damaged";
        return new SharedContent(entries.ToLookup(static entry => entry.Shard), damage, isTorn);
    }
}
