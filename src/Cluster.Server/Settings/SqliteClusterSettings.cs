using Cluster.Node.Configuration;
using Cluster.Server.PageLogs;
using Cluster.Server.Settings;
using Cluster.Storage.Platform;

namespace Cluster.Node.SqliteCluster;

/// <summary>The keys of cluster.sqlite.</summary>
/// <param name="Folder">Empty for the default.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SqliteClusterSettings(
    IReadOnlyList<string> Databases, string Folder, TimeSpan SyncInterval, TimeSpan CompactionInterval,
    TimeSpan TransactionRetention, TimeSpan Retention, int KeepSetAside)
{
    internal SqlLimits Limits { get; init; } = SqlLimits.Default;

    internal bool PadsBase64 { get; init; }

    internal static SqliteClusterSettings Read(SettingsReader reader)
    {
        const string key = "cluster.sqlite.databases";
        const string expected = $"a list of different names, as [app, logs], each of {PageLogName.Rule}";
        var names = reader.TextList(key, expected);
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (string name in names)
            if (!PageLogName.IsValid(name) || !seen.Add(name))
                throw new SettingsException($"{key}: expected {expected}, got {Definition.Quote(name)}");
        if (names.Select(FileNames.Problem).OfType<string>().FirstOrDefault() is { } problem)
            throw new SettingsException($"{key}: {problem}");
        return new SqliteClusterSettings(
            names,
            reader.Text("cluster.sqlite.dir"),
            reader.Duration("cluster.sqlite.sync-interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromHours(1)),
            reader.Duration("cluster.sqlite.compaction-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)),
            reader.Duration("cluster.sqlite.transaction-retention", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            reader.Duration("cluster.sqlite.retention", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            reader.Integer("cluster.sqlite.keep-set-aside", 1, 10_000))
        {
            Limits = SqlLimits.Read(reader),
            PadsBase64 = reader.Switch("cluster.sqlite.pad-base64"),
        };
    }
}
