using Cluster.Server.PageLogs;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>The folder of a node's databases. It is created and locked for the first of them.</summary>
internal sealed class DatabaseRoot(ClusterSettings settings) : IDisposable
{
    private const string Created = ".created-";

    private readonly string _path =
        settings.Sqlite.Folder.Length > 0 ? Path.GetFullPath(settings.Sqlite.Folder) : Path.Combine(settings.DataDir, "sqlite");

    private FileStream? _lock;

    public bool WasUsed => File.Exists(LockFile);

    private string LockFile => Path.Combine(_path, "sqlite.lock");

    /// <exception cref="SettingsException">The folder cannot be used.</exception>
    public DatabaseFolder Prepare(string name, string id, ILogger log)
    {
        try
        {
            Lock();
            var folder = FolderOf(name, id);
            folder.ResetWork();
            foreach (string aside in folder.SetAsideOlderWriterFiles())
                log.LogWarning("the writer file of an older release may hold unreplicated commits, and is set aside in {Folder}", aside);
            return folder;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SettingsException($"cluster.sqlite.dir: each node needs a writable folder of its own: {e.Message}");
        }
    }

    /// <summary>The folders of databases that have an id.</summary>
    public List<(string Name, string Id)> ListCreated() =>
    [
        .. from folder in Directory.Exists(_path) ? Directory.GetDirectories(_path, $"*{Created}*") : []
           let parts = Path.GetFileName(folder).Split(Created, 2)
           where parts is [var name, { Length: 16 } id] && PageLogName.IsValid(name) && id.All(char.IsAsciiHexDigitLower)
           select (parts[0], parts[1]),
    ];

    public void Delete(string name, string id)
    {
        Lock();
        FolderOf(name, id).Delete();
    }

    public void Dispose() => _lock?.Dispose();

    private DatabaseFolder FolderOf(string name, string id) =>
        new(Path.Combine(_path, id == CatalogEntry.ListedId ? name : name + Created + id), name);

    private void Lock() => LazyInitializer.EnsureInitialized(ref _lock, () =>
    {
        DatabaseFolder.CreateParent(_path);
        return File.Open(LockFile, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
    });
}
