using Cluster.Server.Control.Health;
using Cluster.Server.Settings;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>A setting whose lack on one node can lose or expose the data of all.</summary>
/// <param name="Harm">What happens on a node that lacks it.</param>
/// <param name="IsForReaders">It also matters on a node that never leads.</param>
internal sealed record Protection(string Key, Func<string, bool> IsGivenBy, string Harm, bool IsForReaders = false)
{
    public const string ArchiveKey = "cluster.archive.url", RecipientsKey = "cluster.archive.recipients";

    private static readonly Protection[] All =
    [
        new(ClientSettings.PasswordKey, value => value != NodeValues.Absent, "anyone who reaches it can use the data", IsForReaders: true),
        new("cluster.resp.tls", value => value == "on", "its clients' passwords and data travel unencrypted", IsForReaders: true),
        new("cluster.http.require-tls", value => value != "off", "it takes passwords over plain HTTP", IsForReaders: true),
        new("cluster.tls.verify", value => value == "on", "it takes any certificate for another node's", IsForReaders: true),
        new("cluster.commit-policy", value => value != "local" && !value.StartsWith("ack-n", StringComparison.Ordinal),
            "a failover can lose the writes that it has acknowledged", IsForReaders: true),
        new("cluster.fsync", value => value == "always", "a power loss can lose the writes that it has acknowledged"),
        new("cluster.maxmemory-policy", value => value == "noeviction", "it evicts keys while it leads"),
        new(ArchiveKey, value => value.Length > 0, "nothing is archived while it leads"),
        new("cluster.archive.recipients", value => value != "[]", "it uploads the data unencrypted while it leads"),
        new("cluster.archive.when-behind", value => value == "stop-writes", "it leaves gaps in the archive when uploads fall behind"),
    ];

    /// <summary>The protection that a node lacks, and that the other value gives. Null if the difference is only one of choice.</summary>
    public static Protection? LackedBy(NodeValues node, string key, string other)
    {
        var protection = Array.Find(All, one => one.Key == key);
        if (protection is null || (node.IsReader && !protection.IsForReaders)) return null;
        return !IsMoot(node, key, other) && protection.IsGivenBy(other) && !protection.IsGivenBy(node.Values[key]) ? protection : null;
    }

    public static bool HasEncryptedArchive(IReadOnlyDictionary<string, string> values) =>
        values.GetValueOrDefault(ArchiveKey) is [_, ..] && values.GetValueOrDefault("cluster.archive.recipients", "[]") != "[]";

    /// <summary>Null unless the cluster's values give it an archive without encryption.</summary>
    public static Advice? AdviceOnEncryption(IReadOnlyDictionary<string, string> values) =>
        values.GetValueOrDefault(ArchiveKey) is [_, ..] && values.GetValueOrDefault("cluster.archive.recipients") == "[]"
            ? new("the archive is not encrypted, and holds all data and the users' password hashes", "",
                "`cluster archive rekey` gives it a key, and restarts the nodes.")
            : null;

    /// <summary>The other value would protect nothing on that node, which has no archive or no TLS for clients.</summary>
    private static bool IsMoot(NodeValues node, string key, string other) => key switch
    {
        "cluster.archive.recipients" or "cluster.archive.when-behind" => node.Values.GetValueOrDefault(ArchiveKey) == "",
        "cluster.http.require-tls" => other == "auto" && node.Values.GetValueOrDefault("cluster.resp.tls") == "off",
        _ => false,
    };
}
