using System.Globalization;
using Cluster.Server.Settings;

namespace Cluster.Server.Tests.Settings;

/// <summary>Another valid value for each setting that a cluster stores. A later switch or quantity needs no entry.</summary>
internal static class OtherValues
{
    public const string Recipient = "age1p8sq024fekraw7d85p647xd8gwgx8sqh60k8w7f7uw43qxl2dvxqgdzjx0";

    private static readonly Dictionary<string, string[]> Choices = new()
    {
        ["identity"] = ["cluster", "standalone"],
        ["routing"] = ["forward", "redirect"],
        ["key-scope"] = ["auto", "node"],
        ["commit-policy"] = ["quorum", "local"],
        ["fsync"] = ["always", "os"],
        ["reads"] = ["quorum", "lease"],
        ["disk-check-interval"] = ["0s", "2s"],
        ["command-time-limit"] = ["auto", "30s"],
        ["maxmemory"] = ["0", "1GiB"],
        ["maxmemory-policy"] = ["noeviction", "allkeys-lru"],
        ["archive.url"] = ["", Path.Combine(Path.GetTempPath(), "cluster-archive-that-no-node-may-use")],
        ["archive.recipients"] = ["[]", $"[\"{Recipient}\"]"],
        ["archive.when-behind"] = ["stop-writes", "gap"],
        ["archive.replaces"] = ["[]", $"[\"{new Guid(new string('1', 32))}\"]"],
        ["sqlite.databases"] = ["[]", "[\"other\"]"],
        ["sqlite.limits.databases"] = ["auto", "200"],
        ["resp.notify-keyspace-events"] = ["", "gK"],
        ["sentinel.master-name"] = ["mymaster", "other"],
        ["http.require-credentials"] = ["off", "auto"],
        ["http.require-tls"] = ["off", "auto"],
    };

    /// <summary>All of them fit together.</summary>
    public static Dictionary<string, string> For(LoadedSettings usual) =>
        SettingScopes.Stored.ToDictionary(key => key, key => Of(key, usual.ValueOf(key)));

    private static string Of(string key, string usual)
    {
        if (Choices.TryGetValue(key[SettingScopes.Prefix.Length..], out string[]? both)) return both[0] == usual ? both[1] : both[0];
        if (usual is "on" or "off") return usual == "on" ? "off" : "on";
        if (int.TryParse(usual, CultureInfo.InvariantCulture, out int count)) return $"{count + 1}";
        if (usual.EndsWith('B')) return Quantities.TextOf(Quantities.Size(usual)!.Value / 2);
        var time = Quantities.Duration(usual) ?? throw new InvalidOperationException($"{key} needs an entry in {nameof(Choices)}");
        return Quantities.TextOf(time == TimeSpan.Zero ? TimeSpan.FromHours(1) : time * 2);
    }
}
