using System.Runtime.CompilerServices;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// A file that stands in for a database in a cluster (docs/design/sql-provider.md). It answers a session's requests as the writer does,
/// on the caller's thread. Any thread.
/// </summary>
internal sealed class FileDatabase(ConnectionSettings settings) : DatabaseAccess(settings)
{
    /// <summary>Of all files, by the instance of the baton. So a session that the application drops gives up its lock.</summary>
    private static readonly ConditionalWeakTable<string, FileConnection> Streams = [];

    /// <summary>No connection opens while a file is created or deleted.</summary>
    private static readonly Lock Files = new();

    private readonly string _path = Path.GetFullPath(Path.Combine(settings.Folder!, settings.Database + ".db"));

    public override Task<PipelineReply> ExchangeAsync(StreamRequest request, Call call)
    {
        if (Array.Exists(request.Statements, statement => statement.Verb is "CREATE" or "ALTER" or "DROP")) SchemaChanges.Add();
        if (request.Baton is null) return Connect().RunAsync(request, call);
        return Streams.TryGetValue(request.Baton, out var stream) && !stream.IsClosed
            ? stream.RunAsync(request, call)
            : throw ClusterSqliteException.NotCommitted("the database was deleted", isStreamExpired: true);
    }

    public override void Release(string baton, WriteLanes.Lane? lane)
    {
        if (Streams.TryGetValue(baton, out var stream)) stream.Dispose();
    }

    public override Task<bool> ExistsAsync(Call call, bool awaitsNodes = true) => Task.FromResult(File.Exists(_path));

    public override Task CreateAsync(Call call)
    {
        lock (Files)
        {
            // Those are the keys of a database that somebody has deleted by hand.
            if (!File.Exists(_path) && File.Exists(_path + KeyFile.Suffix)) File.Delete(_path + KeyFile.Suffix);
            FileConnection.Open(_path, creates: true, Settings.IsTemporary).Dispose();
        }

        return Task.CompletedTask;
    }

    public override Task DeleteAsync(Call call)
    {
        Delete();
        return Task.CompletedTask;
    }

    /// <summary>Open transactions end, also those of other connection strings.</summary>
    public void Delete()
    {
        ClearPool();
        lock (Files)
        {
            foreach (var (_, stream) in Streams)
                if (stream.Path == _path) stream.Dispose();
            try
            {
                foreach (string suffix in (string[])["-wal", "-shm", KeyFile.Suffix, ""])
                    if (File.Exists(_path + suffix)) File.Delete(_path + suffix);
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                throw new ClusterSqliteException($"The database cannot be deleted: {error.Message}", SQLITE_CANTOPEN);
            }
        }
    }

    /// <summary>Closes the file, unless a connection of the application still has it.</summary>
    public void CloseIdle()
    {
        foreach (var session in ClearPool())
            if (session.Baton is { } baton) Release(baton, lane: null);
    }

    private FileConnection Connect()
    {
        lock (Files)
        {
            if (!File.Exists(_path)) throw ClusterSqliteException.Missing(Settings.Database);
            var stream = FileConnection.Open(_path, creates: false, Settings.IsTemporary);
            Streams.Add(stream.Baton, stream);
            return stream;
        }
    }
}
