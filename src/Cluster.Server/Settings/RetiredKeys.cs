namespace Cluster.Server.Settings;

/// <summary>Keys that were settings once. A file may still have them, and a cluster that stores them writes them back unchanged.</summary>
internal static class RetiredKeys
{
    /// <summary>By key, the value that describes what every node does now. Null if none does.</summary>
    private static readonly Dictionary<string, string?> Behaviours = new(StringComparer.Ordinal)
    {
        ["cluster.all-databases"] = "on",
        ["cluster.defaults"] = "0.5",
        ["cluster.drain-keeps-copies"] = "on",
        ["cluster.feed-large-strings"] = null,
        ["cluster.http.anonymous-writes"] = "off",
        ["cluster.loop-affinity"] = null,
        ["cluster.resp.accept-secret"] = "on",
        ["cluster.resp.steer-clients"] = "on",
        ["cluster.shared-config"] = "on",
        ["cluster.slots.unavailable-start"] = "refuse",
        ["cluster.sqlite.keep-set-aside"] = null,
        ["cluster.sqlite.sync-interval"] = null,
        ["cluster.used-memory"] = "data",
    };

    public static bool Contain(string key) => Behaviours.ContainsKey(key);

    /// <summary>That value asks for what holds anyway, so it needs no warning.</summary>
    public static bool Holds(string key, string? value) => value is not null && Behaviours.GetValueOrDefault(key) == value;
}
