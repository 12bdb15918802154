using System.Net;
using Cluster.Platform;
using Cluster.Server.Settings;
using Cluster.Sqlite.Replication;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Daemon.Configuration;

/// <summary>The content of a litestream.yml. Paths are absolute.</summary>
internal sealed record SqliteConfig
{
    public const string DefaultSocketPath = "/var/run/replicate.sock";

    public IReadOnlyList<DatabaseConfig> Databases { get; init; } = [];

    public IReadOnlyList<FolderConfig> Folders { get; init; } = [];

    /// <summary>For a database that is registered at run time.</summary>
    public SqliteReplicatorOptions Defaults { get; init; } = new();

    /// <summary>Completes the URL of such a database with the top-level credentials and keys.</summary>
    public Func<string, ReplicaOptions> ReplicaOf { get; init; } = ReplicaConfigReader.ParseUrl;

    public IPEndPoint? MetricsAddress { get; init; }

    /// <summary>Null: there is no control socket.</summary>
    public string? SocketPath { get; init; }

    public UnixFileMode SocketMode { get; init; } = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public Uri? HeartbeatUrl { get; init; }

    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMinutes(5);

    public string? Exec { get; init; }

    public LogLevel LogLevel { get; init; } = LogLevel.Information;

    public bool LogsJson { get; init; }

    public bool LogsToStandardError { get; init; }

    /// <summary>One line for each ignored key and each unset variable.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Strips sqlite:// and sqlite3://, expands ~ and makes the path absolute.</summary>
    public static string ExpandPath(string path)
    {
        if (path.Split("://", 2) is ["sqlite" or "sqlite3", var rest]) path = rest;
        if (path.Length == 0 || path.Contains('\0')) throw new SettingsException($"expected a path, got '{path}'");
        if (FileNames.ProblemOfPath(path) is { } problem) throw new SettingsException(problem);
        if (path.Replace(Path.DirectorySeparatorChar, '/') is "~" or ['~', '/', ..])
            path = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) + path[1..];
        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    }

    /// <summary>The listed databases and those that are in the folders now.</summary>
    public IEnumerable<DatabaseConfig> Discover() => Databases
        .Concat(Folders.SelectMany(folder => folder.Candidates().Where(FolderConfig.IsDatabase).Select(folder.DatabaseAt)))
        .DistinctBy(database => database.Path, FileNames.Comparer);

    /// <summary>
    /// Adds the databases that a folder will restore.
    /// Rejects a folder that would never yield a database, and databases that would overwrite each other's files.
    /// </summary>
    public async Task<List<DatabaseConfig>> DiscoverForWritingAsync(CancellationToken cancellation)
    {
        List<DatabaseConfig> candidates = [.. Discover()], found = [];
        foreach (var folder in Folders.Where(folder => folder.RestoresAll))
            candidates.AddRange(await folder.FindReplicatedAsync(cancellation).ConfigureAwait(false));
        foreach (var database in candidates.DistinctBy(database => database.Path, FileNames.Comparer))
        {
            if (database.FindSharing(found) is { } sharing) throw new SettingsException(sharing);
            found.Add(database);
        }

        return Folders.FirstOrDefault(folder => !folder.Watch && !found.Exists(database => folder.Covers(database.Path))) is { } empty
            ? throw new SettingsException($"no SQLite database in {empty.Root.Path} matches the pattern; `watch: true` waits for some")
            : found;
    }

    /// <summary>Lets one database supersede the state of its replica. A TXID alone could match the replicas of several.</summary>
    /// <param name="choice">TXID, or DB=TXID.</param>
    public SqliteConfig Superseding(string choice)
    {
        int split = choice.LastIndexOf('=');
        if (!TxId.TryParse(choice.AsSpan(split + 1), out var txId))
            throw new SettingsException($"-supersede: expected the 16 hexadecimal digits of the backup's TXID, got '{choice}'");
        var database = split >= 0 ? Find(choice[..split])
            : this is { Databases: [var only], Folders: [] } ? only
            : throw new SettingsException($"-supersede: the configuration can have several databases; name one, as in PATH={choice}");
        var superseding = database with { Options = database.Options with { Supersede = txId } };
        return this with { Databases = [superseding, .. Databases.Where(other => other != database)] };
    }

    /// <summary>The file need not exist.</summary>
    public DatabaseConfig Find(string path)
    {
        path = ExpandPath(path);
        return Databases.FirstOrDefault(database => FileNames.Comparer.Equals(database.Path, path))
            ?? Folders.FirstOrDefault(folder => folder.Covers(path))?.DatabaseAt(path)
            ?? throw new SettingsException($"database not found in config: {path}");
    }
}
