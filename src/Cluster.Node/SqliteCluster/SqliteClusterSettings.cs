using Cluster.Node.Configuration;

namespace Cluster.Node.SqliteCluster;

/// <summary>The keys of cluster.sqlite.</summary>
/// <param name="Folder">Empty for the default.</param>
public sealed record SqliteClusterSettings(
    IReadOnlyList<string> Databases, string Folder, TimeSpan SyncInterval, TimeSpan CompactionInterval,
    TimeSpan TransactionRetention, TimeSpan Retention, int KeepSetAside)
{
    internal const string NameRule = "1 to 64 letters, digits, hyphens or underscores";

    internal static bool IsName(string name) =>
        name.Length is > 0 and <= 64 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    internal static SqliteClusterSettings Read(SettingsReader reader)
    {
        const string key = "cluster.sqlite.databases";
        const string expected = $"a list of different names, as [app, logs], each of {NameRule}";
        var names = reader.TextList(key, expected);
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (string name in names)
            if (!IsName(name) || !seen.Add(name)) throw new SettingsException($"{key}: expected {expected}, got {Definition.Quote(name)}");
        return new SqliteClusterSettings(
            names,
            reader.Text("cluster.sqlite.dir"),
            reader.Duration("cluster.sqlite.sync-interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromHours(1)),
            reader.Duration("cluster.sqlite.compaction-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)),
            reader.Duration("cluster.sqlite.transaction-retention", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            reader.Duration("cluster.sqlite.retention", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            reader.Integer("cluster.sqlite.keep-set-aside", 1, 10_000));
    }
}
