namespace Cluster.Server.Settings.Table;

/// <summary>
/// Every setting below `cluster`. Each is declared once, in a section, with its key, default, scope, type and text. The checks of a
/// node's files, the scopes, reference.conf and the manual's page follow from that.
/// </summary>
internal static class SettingTable
{
    /// <summary>In the order of reference.conf.</summary>
    private static readonly SettingGroup[] Sections =
    [
        NodeSection.Top, ReplicationSection.Top, StorageSection.Top, ResourceSection.Top, ArchiveSection.Top, RoutingSection.Top,
        SecretSection.Top, BucketSection.Top, SqliteSection.Top, SecuritySection.Top, RespSection.Top, HttpSection.Top,
        TelemetrySection.Top, PersistenceSection.Top,
    ];

    /// <summary>The settings and groups directly below `cluster`.</summary>
    public static IEnumerable<SettingEntry> Entries => Sections.SelectMany(section => section.Entries);

    public static IReadOnlyList<Setting> All { get; } = [.. Sections.SelectMany(section => section.Settings)];

    private static Dictionary<string, Setting> ByKey { get; } = All.ToDictionary(setting => setting.Key, StringComparer.Ordinal);

    public static Setting? Find(string key) => ByKey.GetValueOrDefault(key);

    /// <summary>The comment of a setting in one line. One that has none shares that of the entry before it, or of its group.</summary>
    public static string Explain(string key) => Explain(key, Entries, inherited: "") ?? "";

    private static string? Explain(string key, IEnumerable<SettingEntry> entries, string inherited)
    {
        string comment = inherited;
        foreach (var entry in entries)
        {
            if (entry.Comment.Length > 0) comment = entry.Comment;
            if (entry.Key == key) return comment.ReplaceLineEndings(" ");
            if (entry is SettingGroup group && Explain(key, group.Entries, group.Comment) is { } found) return found;
        }

        return null;
    }
}
