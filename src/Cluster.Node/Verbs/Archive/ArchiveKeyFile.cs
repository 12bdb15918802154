using Cluster.ObjectStores.Age;
using Cluster.Platform.Files;
using Cluster.Server.Start;
using Cluster.Storage;

namespace Cluster.Node.Verbs.Archive;

/// <summary>The archive's keys in a folder keep, newest first. It never loses one, because earlier moments need the earlier keys.</summary>
internal sealed class ArchiveKeyFile(KeepFolder keep)
{
    public string FileName => keep.ArchiveKeyFile;

    public List<AgeIdentity> Read() => File.Exists(FileName) ? ArchiveArguments.Identities([FileName], "--keep:") : [];

    /// <summary>Makes the key durable as the first of the file.</summary>
    /// <exception cref="NodeRefusedException">A file cannot be written.</exception>
    public void Add(AgeIdentity key)
    {
        try
        {
            string line = key.ToSecretText();
            string[] earlier = File.Exists(FileName) ? TextFile.Read(FileName).Split('\n', StringSplitOptions.TrimEntries) : [];
            string[] lines = [line, .. earlier.Where(other => other.Length > 0 && other != line)];
            StartFolder.Write(Path.GetFullPath(FileName), string.Join('\n', lines) + "\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException)
        {
            throw new NodeRefusedException($"{FileName} cannot be written: {e.Message}");
        }
    }
}
