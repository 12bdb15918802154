using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.UserLines;

/// <summary>
/// No node begins to serve Redis clients beyond loopback without a password, unless cluster.allow-insecure is on. A start checks that with
/// the users that it knows, and the node again with those that it then learns from its cluster.
/// </summary>
internal static class OpenPort
{
    public static bool RequiresPassword(string host, bool allowsInsecure) => !allowsInsecure && !SettingsRules.IsLoopback(host);

    /// <summary>Whether anybody could act as the user default, once the cluster has stored a changed line of it (M80).</summary>
    /// <param name="topology">Null for a node that would create a cluster with those settings.</param>
    /// <exception cref="SettingsException">The ACL file or a first user is invalid.</exception>
    public static bool NeedsNoPassword(SettingsReader given, TopologyContent? topology)
    {
        var access = new AccessControl(given.Get(RespSection.Password).Hashes);
        if (given.Get(RespSection.AclFile) is [_, ..] file && new AclFile(Path.GetFullPath(file), access).Load() is { } problem)
            throw new SettingsException($"{ClientSettings.AclFileKey}: {problem}");
        var line = UserLine.AllOf(FirstUsers.Parse(given.Get(RespSection.FirstUsers)), access).GetValueOrDefault(AccessControl.DefaultName);
        if (topology is null) return line?.Rules.IsOpen ?? true;
        bool isChanged = line is not null && ChangedUserLines.SeenIn(SettingsResolver.Folder(given)) is { } seen
            && seen.Users.GetValueOrDefault(AccessControl.DefaultName)?.Hash != line.Hash;
        var cluster = SharedDocument.Read(topology.SharedConfig);
        return isChanged && cluster.Users.ContainsKey(AccessControl.DefaultName) ? line!.Rules.IsOpen : IsOpen(access.OwnDefault, cluster);
    }

    /// <summary>Why a node must not serve in the cluster of that topology, or null.</summary>
    public static string? RefusalIn(TopologyContent topology, ClusterSettings settings, UserRules ownDefault) =>
        RequiresPassword(settings.Resp.Host, settings.AllowInsecure) && IsOpen(ownDefault, SharedDocument.Read(topology.SharedConfig))
            ? RefusalOf(settings.Resp.Host, topology)
            : null;

    /// <param name="topology">Null for a node that would create a cluster.</param>
    public static string RefusalOf(string host, TopologyContent? topology)
    {
        string insecure = $"{SecuritySection.AllowInsecure.Key} = on";
        string remedy = SharedDocument.Read(topology?.SharedConfig).Users.ContainsKey(AccessControl.DefaultName)
            ? $"The cluster stores its users, so start this node on loopback or with {insecure}, send `CONFIG SET requirepass PASSWORD`, "
                + "and repeat this start. Keep that setting only if you trust every host there"
            : $"Set {ClientSettings.PasswordKey}, and give it to the clients. Or use a loopback address, or set {insecure} if you trust "
                + "every host there";
        return $"{RespSection.Host.Key} = {host}: refused, because anyone on that network could use the data without a password. {remedy}";
    }

    private static bool IsOpen(UserRules own, SharedDocument cluster) =>
        (cluster.Users.GetValueOrDefault(AccessControl.DefaultName) ?? (own.IsUnprotected ? cluster.Fallback : null)) is { } line
            ? UserEditor.Parse(line) is { IsOpen: true }
            : own.IsOpen;
}
