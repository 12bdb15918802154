using Cluster.Platform.Files;

namespace Cluster.Server.Resources;

/// <summary>
/// The file that says that a single node has gone on with a log that may lack acknowledged writes. No other replica can bring them back,
/// so its alarm lasts until the operator deletes it. It is empty, and so needs no block of a full disk. Thread-safe.
/// </summary>
internal sealed class LostWritesMark(IFileLayer files, string dataFolder)
{
    private readonly Lock _gate = new();

    public string Path { get; } = System.IO.Path.Combine(dataFolder, "node.lost-writes");

    /// <summary>In UTC; null without the file.</summary>
    public DateTime? SetAt => new FileInfo(Path) is { Exists: true } file ? file.LastWriteTimeUtc : null;

    /// <summary>Durable when it returns, which is before the shard's own mark of doubt is cleared.</summary>
    public void Set()
    {
        lock (_gate)
        {
            files.Open(Path, FileOpening.Replace).Dispose();
            files.SyncFolder(dataFolder);
        }
    }
}
