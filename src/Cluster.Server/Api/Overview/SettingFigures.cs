using System.Reflection;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Api.Overview;

/// <summary>
/// The settings that a diagnosis shows. It chooses by type, and takes no text and no collection. So a later setting with a password, a key
/// or a URL stays out by itself.
/// </summary>
internal static class SettingFigures
{
    private const int DepthMax = 3;

    /// <summary>Diagnoses have always had these names. Any other setting without a property appears under its key.</summary>
    private static readonly Dictionary<Setting, string> EarlierNames = new()
    {
        [ReplicationSection.CommandTimeLimit] = "CommandTimeLimit",
        [ReplicationSection.KeepRetiredShards] = "KeepRetiredShards",
        [ReplicationSection.DiskCheckInterval] = "DiskCheckInterval",
        [ResourceSection.CacheSize] = "CacheSize",
        [RespSection.ReadOnly] = "RespReadOnly",
        [RespSection.SentinelPort] = "SentinelPort",
    };

    public static Dictionary<string, string> Of(ClusterSettings settings)
    {
        var withoutProperty = settings.WithoutProperty.SelectMany(setting =>
            FiguresOf(settings.Values[setting], "." + EarlierNames.GetValueOrDefault(setting, setting.Key), depth: 1));
        return FiguresOf(settings, "", depth: 0).Concat(withoutProperty).ToDictionary();
    }

    /// <param name="name">With a dot before it.</param>
    private static IEnumerable<KeyValuePair<string, string>> FiguresOf(object? value, string name, int depth) => value switch
    {
        bool or int or long or double or Enum or TimeSpan => [new(name[1..], FormattableString.Invariant($"{value}"))],
        null or System.Collections.IEnumerable => [],
        _ => value.GetType().GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(property => property.CanWrite && depth < DepthMax)
            .SelectMany(property => FiguresOf(property.GetValue(value), $"{name}.{property.Name}", depth + 1)),
    };
}
