using System.Globalization;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>What `config set` and the console tell a person about a change. CONFIG SET itself serves programs, and only says OK.</summary>
internal static class SettingWarnings
{
    /// <summary>A bound without a unit would evict every key, or stop all writes. Returns a refusal, or null.</summary>
    /// <param name="typed">By key.</param>
    public static string? LackOfUnit(IEnumerable<KeyValuePair<string, string>> typed)
    {
        foreach (var (_, value) in typed.Where(pair => pair.Key == "cluster.maxmemory"))
        {
            if (long.TryParse(value, CultureInfo.InvariantCulture, out long bytes) && bytes is > 0 and < 1 << 20)
                return $"maxmemory needs a unit, such as {bytes}MiB. If you do mean bytes, write {bytes}B";
        }

        return null;
    }

    /// <param name="changed">The keys of the change.</param>
    /// <param name="oldUrl">That of the archive before the change. Empty if there was none.</param>
    /// <param name="after">All settings of the cluster after it.</param>
    public static IEnumerable<string> OfArchive(IEnumerable<string> changed, string oldUrl, IReadOnlyDictionary<string, string> after)
    {
        if (!changed.Any(key => key.StartsWith("cluster.archive.", StringComparison.Ordinal))) yield break;
        if (Protection.AdviceOnEncryption(after) is { } advice) yield return advice.ToString();
        if (oldUrl.Length > 0 && after[Protection.ArchiveKey] is [_, ..] url && url != oldUrl)
        {
            yield return $"the earlier moments stay in the old store. Keep {oldUrl} for as long as you may need them. "
                + "Only `cluster archive move` takes them along, to a store that this cluster has not used yet.";
        }
    }
}
