using System.CommandLine;
using Cluster.Platform.Files;
using Cluster.Server.Sqlite;
using Cluster.Sqlite;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>The replica that a verb reads: a URL, a folder, or a database of the configuration.</summary>
internal sealed class ReplicaArgument
{
    private readonly Argument<string> _source = new("DB_PATH|REPLICA_URL")
    {
        Description = "A database of the configuration, a replica's folder or URL (s3, abs, gs), or cluster://HOST:HTTP_PORT/NAME.",
    };

    private readonly Option<string> _identity = new("--identity")
    {
        Description = "The age key file of an encrypted replica. Default: the configuration, or $REPLICATE_AGE_IDENTITY for a URL.",
        HelpName = "FILE",
    };

    private readonly ConfigOptions _config;

    public ReplicaArgument(Command addTo)
    {
        addTo.Add(_source);
        addTo.Add(_identity);
        _config = new ConfigOptions(addTo);
    }

    /// <summary>A database of the cluster is never empty, because its creation is a transaction.</summary>
    public static SettingsException NoSuchDatabase(PageLogStore store) =>
        new($"{store.Address}: the cluster has no database of that name; GET {SqliteEndpoint.Path} lists those of a node");

    public string TextOf(ParseResult parsed) => parsed.GetRequiredValue(_source);

    public IReplicaStore Open(ParseResult parsed, out string? databasePath)
    {
        string source = parsed.GetRequiredValue(_source);
        if (string.IsNullOrWhiteSpace(source)) throw new SettingsException("database path or replica URL required");
        databasePath = null;
        if (HttpPageLog.IsUrl(source)) return new PageLogStore(new HttpPageLog(source));
        (databasePath, var replica) = _config.Resolve(parsed, source);
        if (parsed.GetValue(_identity) is not { } file) return ReplicaStore.Open(replica);

        // The value is not quoted, because it may be the key itself.
        if (!File.Exists(file)) throw new SettingsException("-identity: no such file");
        return ReplicaStore.Open(replica with { AgeRecipients = [], AgeIdentities = [TextFile.Read(file), .. replica.AgeIdentities] });
    }
}
