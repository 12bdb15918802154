using System.Data.Common;
using Cluster.Buckets;
using Microsoft.Data.Sqlite;

namespace Cluster.Client;

/// <summary>The databases and document stores of a client without a cluster. One thread at a time.</summary>
/// <param name="source">A folder, or ":memory:".</param>
internal sealed class LocalFiles(string source, TimeSpan? timeout) : IDisposable
{
    private readonly string? _folder = source == ":memory:" ? null : Path.GetFullPath(source);

    /// <summary>A database in memory ends with its last connection.</summary>
    private readonly List<SqliteConnection> _connections = [];

    public DbDataSource OpenDatabase(string name)
    {
        var text = _folder is null
            ? new SqliteConnectionStringBuilder($"Data Source={Guid.NewGuid()};Mode=Memory;Cache=Shared")
            : new SqliteConnectionStringBuilder { DataSource = FileOf(name, ".db") };
        if (timeout is { } time) text.DefaultTimeout = (int)time.TotalSeconds;
        var connection = new SqliteConnection(text.ConnectionString);
        _connections.Add(connection);
        if (_folder is null) connection.Open();
        return SqliteFactory.Instance.CreateDataSource(text.ConnectionString);
    }

    public DocumentStore OpenDocuments(string name) =>
        _folder is null ? DocumentStore.OpenInMemory() : DocumentStore.Open(FileOf(name, ".bucket"));

    /// <summary>It closes the files, so that their folder can be deleted.</summary>
    public void Dispose()
    {
        foreach (var connection in _connections)
        {
            SqliteConnection.ClearPool(connection);
            connection.Dispose();
        }
    }

    private string FileOf(string name, string extension) => name.AsSpan().ContainsAny('/', '\\', ':')
        ? throw new ArgumentException("Expected a name, not a path. Data Source names the folder.", nameof(name))
        : Path.Combine(Directory.CreateDirectory(_folder!).FullName, name + extension);
}
