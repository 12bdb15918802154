using Cluster.Commands.SortedSets;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The keys of each <see cref="SettingScope"/>, for code that gets a key from a user or another node.</summary>
internal static class SettingScopes
{
    public const string Prefix = "cluster.";

    public static readonly IReadOnlySet<string> Stored = Keys(setting => setting.Scope == SettingScope.Stored);

    public static readonly IReadOnlySet<string> Founding = Keys(setting => setting.Scope == SettingScope.Founding);

    /// <summary>What a node needs for the archive, and gets with its token.</summary>
    public static readonly IReadOnlySet<string> ArchiveCredentials = Keys(setting => setting.ComesWithToken);

    /// <summary>An unknown key does too, if all settings of its group do.</summary>
    public static bool BelongsToNode(string key) => SettingTable.Find(key) is { } known
        ? known.Scope == SettingScope.OfNode
        : SettingTable.Entries.OfType<SettingGroup>().Any(group =>
            key.StartsWith(group.Key + ".", StringComparison.Ordinal) && group.Settings.All(one => one.Scope == SettingScope.OfNode));

    /// <inheritdoc cref="Setting.ChangedBy"/>
    public static string? OtherCommandFor(string key) => SettingTable.Find(key)?.ChangedBy;

    private static SortedSet<string> Keys(Func<Setting, bool> isIn) =>
        new(SettingTable.All.Where(isIn).Select(setting => setting.Key), StringComparer.Ordinal);
}
