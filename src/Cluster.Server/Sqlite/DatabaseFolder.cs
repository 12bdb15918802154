using System.Globalization;
using Cluster.Actors.PageLogs;

namespace Cluster.Server.Sqlite;

/// <summary>The files of one database on one node. Each lease has a folder of its own, so a stale path never reaches live data.</summary>
internal sealed class DatabaseFolder(string root, string name, int keepSetAside)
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

    private string SetAsideFolder => Path.Combine(root, "set-aside");

    public static string LeaseOf(PageLogHead head) =>
        string.Create(CultureInfo.InvariantCulture, $"{head.Generation}-{(uint)head.Nonce:x8}");

    public string WriterFile(string lease) => Path.Combine(root, WriterPrefix + lease, name + ".db");

    /// <summary>The writer files that exist.</summary>
    public IEnumerable<string> WriterFiles() =>
        Directory.GetDirectories(root, WriterPrefix + "*").Select(folder => Path.Combine(folder, name + ".db"));

    public IEnumerable<string> SetAsideFiles() =>
        Directory.Exists(SetAsideFolder) ? Directory.GetFiles(SetAsideFolder, name + ".db", SearchOption.AllDirectories) : [];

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

    /// <summary>Moves a writer file with its WAL, deletes the oldest beyond the limit, and returns the new folder.</summary>
    public string SetAside(string writerFile)
    {
        string from = Path.GetDirectoryName(writerFile)!;
        Directory.CreateDirectory(SetAsideFolder);
        string[] earlier = Directory.GetDirectories(SetAsideFolder, $"*-{WriterPrefix}*");
        string stamp = DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        string to = Path.Combine(SetAsideFolder, $"{stamp}-{Path.GetFileName(from)}");
        Directory.Move(from, to);
        foreach (string old in earlier.OrderDescending(StringComparer.Ordinal).Skip(keepSetAside - 1))
            Directory.Delete(old, recursive: true);
        return to;
    }
}
