using System.Security.Cryptography;
using System.Text;
using Cluster.Server.Backend;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>What a node acts on, as far as it should agree with the others. Only nodes get it, over their links.</summary>
/// <param name="Values">By key. A credential is <see cref="Absent"/>, or a digest.</param>
internal sealed record NodeValues(string Name, bool IsReader, Dictionary<string, string> Values)
{
    public const string Absent = "";

    /// <summary>A node has these for itself, also where the cluster stores its settings.</summary>
    public static readonly string[] OwnKeys =
        ["cluster.resp.tls", "cluster.tls.verify", "cluster.secret", "cluster.archive.access-key", "cluster.archive.secret-key"];

    /// <summary>Too short to confirm a guessed password. It misses one difference in 65,536.</summary>
    private const int DigestBytes = 2;

    public static bool IsCredential(string key) => key is "cluster.secret" or "cluster.archive.access-key" or "cluster.archive.secret-key"
        or ClientSettings.PasswordKey or ClientSettings.AclFileKey;

    public static NodeValues Of(NodeHandle self, AccessControl access, ILiveSettings live, TopologyContent topology)
    {
        var (settings, values) = (live.Loaded, live.InForce());
        foreach (string key in OwnKeys)
            values[key] = IsCredential(key) ? Digest(settings.InForce.ValueOf(key)) : settings.InForce.ValueOf(key);
        foreach (string key in SettingScopes.ArchiveCredentials)
            values[key] = Digest(settings.ArchiveCredentials.GetValueOrDefault(key, ""));
        values["cluster.secret"] = Digest(settings.InForce.Settings.Secret.Hashes.Order(StringComparer.Ordinal));
        var rules = access.Default.Rules;
        values[ClientSettings.PasswordKey] = rules.IsOpen ? Absent : Digest($"{rules}");
        var others = access.All.Where(user => user.Name != AccessControl.DefaultName || user is { IsOpen: true, HasAllRights: false });
        values[ClientSettings.AclFileKey] = Digest(others.Select(user => $"{user}"));
        return new(self.NodeName, topology.IsReader(self.NodeId), values);

        string Digest(params IEnumerable<string> texts) => string.Concat(texts) is { Length: > 0 } text
            ? Convert.ToHexString(HMACSHA256.HashData(topology.ClusterId.ToByteArray(), Encoding.UTF8.GetBytes(text)), 0, DigestBytes)
            : Absent;
    }
}
