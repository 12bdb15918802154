using System.Globalization;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Sqlite;

/// <summary>The files of one database on one node. Applications may open only the replica file.</summary>
internal sealed class DatabaseFolder(string root, string name)
{
    private const string WriterPrefix = "writer-";

    private readonly Lock _gate = new();

    public string Replica => Path.Combine(root, "replica.db");

    /// <summary>Stored beside the replica file. It shows a client that the path on its own machine is this node's file.</summary>
    public string ReplicaToken { get; } = Guid.NewGuid().ToString("N");

    /// <summary>Private to the node and emptied at its start, except for what a clean stop has kept.</summary>
    public string Work => Path.Combine(root, "work");

    public string Standby => Path.Combine(Work, "standby.db");

    /// <summary>Holds <see cref="KeptCopies"/>.</summary>
    public string KeptNote => Path.Combine(Work, "kept.json");

    private string TokenFile => Replica + ".token";

    public static string LeaseOf(PageLogHead head) =>
        string.Create(CultureInfo.InvariantCulture, $"{head.Generation}-{(uint)head.Nonce:x8}");

    /// <summary>Each lease has a folder of its own, so no connection of an earlier one reaches live data.</summary>
    public string WriterFile(string lease) => Path.Combine(Work, WriterPrefix + lease, name + ".db");

    /// <summary>Only the node's user may enter the folder of all databases, unless an operator has created it.</summary>
    public static void CreateParent(string folder)
    {
        if (OperatingSystem.IsWindows()) Directory.CreateDirectory(folder);
        else Directory.CreateDirectory(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    public void Create()
    {
        CreateParent(Path.GetDirectoryName(root)!);
        Directory.CreateDirectory(Work);
        lock (_gate)
            if (!File.Exists(TokenFile) || File.ReadAllText(TokenFile) != ReplicaToken) File.WriteAllText(TokenFile, ReplicaToken);
    }

    public void ResetWork()
    {
        Create();
        string[] kept = File.Exists(KeptNote) ? [KeptNote, Standby] : [];
        foreach (string folder in Directory.GetDirectories(Work)) Directory.Delete(folder, recursive: true);
        foreach (string file in Directory.GetFiles(Work).Except(kept)) File.Delete(file);
    }

    /// <summary>Only while there is no writer. The log has every commit that was acknowledged.</summary>
    public void DeleteWriterFiles()
    {
        foreach (string folder in Directory.Exists(Work) ? Directory.GetDirectories(Work, WriterPrefix + "*") : [])
            Directory.Delete(folder, recursive: true);
    }

    /// <summary>
    /// Up to 0.6.0, applications could commit to the writer file themselves, so one that such a node has left may have more than the log.
    /// Moves each with its WAL, and returns the new folders. Nothing deletes them.
    /// </summary>
    public List<string> SetAsideOlderWriterFiles()
    {
        string aside = Path.Combine(root, "set-aside");
        string stamp = DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        List<string> moved = [];
        foreach (string from in Directory.GetDirectories(root, WriterPrefix + "*"))
        {
            string to = Path.Combine(aside, $"{stamp}-{Path.GetFileName(from)}");
            Directory.CreateDirectory(aside);
            Directory.Move(from, to);
            moved.Add(to);
        }

        return moved;
    }

    /// <summary>Deletes the copies, and the folder too unless it has writer files of an older release.</summary>
    public void Delete()
    {
        var folder = new DirectoryInfo(root);
        if (!folder.Exists) return;
        if (Directory.Exists(Work)) Directory.Delete(Work, recursive: true);
        foreach (var file in folder.GetFiles())
        {
            // Windows deletes no read-only file, such as the replica.
            if (file.IsReadOnly) file.IsReadOnly = false;
            file.Delete();
        }

        if (!folder.EnumerateFileSystemInfos().Any()) folder.Delete();
    }
}
