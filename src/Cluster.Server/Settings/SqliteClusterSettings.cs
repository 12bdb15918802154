using Cluster.Platform;
using Cluster.Server.PageLogs;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The keys of cluster.sqlite.</summary>
/// <param name="Databases">Those that an older cluster has in its settings.</param>
/// <param name="Folder">Empty for the default.</param>
internal sealed record SqliteClusterSettings(
    IReadOnlyList<string> Databases, string Folder, TimeSpan CompactionInterval, TimeSpan TransactionRetention, TimeSpan Retention)
{
    internal SqlLimits Limits { get; init; } = SqlLimits.Default;

    internal bool PadsBase64 { get; init; }

    internal static SqliteClusterSettings Read(SettingsReader reader) => new(
        reader.Get(SqliteSection.Databases), reader.Get(SqliteSection.Dir), reader.Get(SqliteSection.CompactionInterval),
        reader.Get(SqliteSection.TransactionRetention), reader.Get(SqliteSection.Retention))
    {
        Limits = SqlLimits.Read(reader),
        PadsBase64 = reader.Get(SqliteSection.PadBase64),
    };

    internal static IReadOnlyList<string> ReadNames(SettingsReader reader, string key)
    {
        const string expected = $"a list of different names, as [app, logs], each of {PageLogName.Rule}";
        var names = reader.TextList(key, expected);
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (string name in names)
            if (!PageLogName.IsValid(name) || !seen.Add(name))
                throw new SettingsException($"{key}: expected {expected}, got {Definition.Quote(name)}");
        if (names.Select(FileNames.Problem).OfType<string>().FirstOrDefault() is { } problem)
            throw new SettingsException($"{key}: {problem}");
        return names;
    }
}
