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
}
