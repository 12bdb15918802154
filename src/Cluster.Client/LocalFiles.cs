using System.Data.Common;
using Cluster.Buckets;
using Cluster.Sqlite.Client;
using ClusterConnections;

namespace Cluster.Client;

/// <summary>The databases and document stores of a client without a cluster. One thread at a time.</summary>
internal sealed class LocalFiles(ClientSettings settings) : IDisposable
{
    private readonly string? _folder = settings.DataSource == ":memory:" ? null : Path.GetFullPath(settings.DataSource!);
    private readonly List<string> _connectionStrings = [];

    /// <summary>Has the databases of ":memory:". In memory SQLite has no WAL, so readers and the writer would block each other.</summary>
    private DirectoryInfo? _temporary;

    private string Folder => Directory.CreateDirectory(_folder!).FullName;

    public DbDataSource OpenDatabase(string name)
    {
        string text = _folder is null
            ? settings.ForSql(name, ConnectionSettings.TemporaryFolderKey, TemporaryFolder())
            : settings.ForSql(name, ConnectionSettings.FolderKey, Folder);
        _connectionStrings.Add(text);
        return ClusterSqliteFactory.Instance.CreateDataSource(text);
    }

    public DocumentStore OpenDocuments(string name)
    {
        StoreName.Check(name);
        return _folder is null ? DocumentStore.OpenInMemory() : DocumentStore.Open(Path.Combine(Folder, name + ".bucket"));
    }

    /// <summary>It closes the files, so that their folder can be deleted.</summary>
    public void Dispose()
    {
        if (_folder is null)
        {
            AppDomain.CurrentDomain.ProcessExit -= OnExit;
            DeleteTemporary();
            return;
        }

        foreach (string text in _connectionStrings) DatabaseOf(text).CloseIdle();
    }

    private static FileDatabase DatabaseOf(string connectionString) => (FileDatabase)DatabaseAccess.Of(connectionString);

    private string TemporaryFolder()
    {
        if (_temporary is null) AppDomain.CurrentDomain.ProcessExit += OnExit;
        _temporary ??= Directory.CreateTempSubdirectory("cluster-");
        return _temporary.FullName;
    }

    private void OnExit(object? sender, EventArgs exit) => DeleteTemporary();

    private void DeleteTemporary()
    {
        if (Interlocked.Exchange(ref _temporary, null) is not { } folder) return;
        foreach (string text in _connectionStrings.ToArray())
        {
            DatabaseOf(text).Delete();
            DatabaseAccess.Forget(text);
        }

        if (Directory.Exists(folder.FullName)) folder.Delete(recursive: true);
    }
}
