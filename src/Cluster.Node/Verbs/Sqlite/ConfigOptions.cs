using System.CommandLine;
using Cluster.Sqlite;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Sqlite.Replication;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>-config and -no-expand-env.</summary>
internal sealed class ConfigOptions
{
    private readonly Option<string> _config = new("--config")
    {
        Description = "The litestream.yml. Default: $REPLICATE_CONFIG, $LITESTREAM_CONFIG, /etc/replicate.yml, /etc/litestream.yml.",
        HelpName = "FILE",
    };

    private readonly Option<bool> _literal = new("--no-expand-env") { Description = "Leaves $NAME in the file as it is." };

    public ConfigOptions(Command addTo)
    {
        addTo.Add(_config);
        addTo.Add(_literal);
    }

    /// <summary>Prints the warnings.</summary>
    public SqliteConfig Load(ParseResult parsed)
    {
        string path = PathOf(parsed)
            ?? throw new SettingsException("config file not found: /etc/litestream.yml. Use -config FILE, or a file:// or s3:// URL");
        var config = SqliteConfigReader.ReadFile(path, !parsed.GetValue(_literal));
        foreach (string warning in config.Warnings) parsed.InvocationConfiguration.Error.WriteLine($"cluster: warning: {warning}");
        return config;
    }

    /// <summary>A replica that is named on the command line. Its age keys come from the environment.</summary>
    public ReplicaOptions ReplicaAt(ParseResult parsed, string url) => parsed.GetValue(_config) is null
        ? ReplicationEnvironment.WithKeys(ReplicaConfigReader.ParseUrl(url), Environment.GetEnvironmentVariable)
        : throw new SettingsException("cannot specify a replica URL and the -config flag");

    /// <summary>A URL or a folder is a replica. Anything else is a database of the configuration.</summary>
    public (string? DatabasePath, ReplicaOptions Target) Resolve(ParseResult parsed, string databaseOrUrl)
    {
        bool isUrl = ReplicaOptions.IsUrl(databaseOrUrl) && !databaseOrUrl.StartsWith("sqlite", StringComparison.Ordinal);
        if (isUrl || Directory.Exists(databaseOrUrl)) return (null, ReplicaAt(parsed, databaseOrUrl));
        if (PathOf(parsed) is null && !File.Exists(databaseOrUrl))
            throw new SettingsException($"{databaseOrUrl}: no such folder or file, and no -config FILE lists it");
        var database = Load(parsed).Find(databaseOrUrl);
        return (database.Path, database.Replica);
    }

    /// <summary>Works without a configuration too, for a database that is replicated from the command line or by the library.</summary>
    public (string Path, string MetaPath) FindLocal(ParseResult parsed, string path)
    {
        path = SqliteConfig.ExpandPath(path);
        return (path, PathOf(parsed) is null ? new SqliteReplicatorOptions().MetaPathOf(path) : Load(parsed).Find(path).MetaPath);
    }

    private string? PathOf(ParseResult parsed) => parsed.GetValue(_config) ?? Variable("REPLICATE_CONFIG") ?? Variable("LITESTREAM_CONFIG")
        ?? Array.Find(["/etc/replicate.yml", "/etc/litestream.yml"], File.Exists);

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
