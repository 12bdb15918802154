using System.Text;
using Cluster.Actors.Topology;
using Cluster.Node.Configuration;
using Cluster.Server.Api.Keys;
using Cluster.Server.Redis.Shared;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Storage.Archive.Age;

namespace Cluster.Node.Start;

/// <summary>Makes the secrets of a cluster's first node. Until that node has a topology, nothing depends on them.</summary>
/// <param name="given">The user's settings.</param>
/// <param name="authorityFile">The value of --authority.</param>
internal sealed class Founding(StartFolder folder, SettingsReader given, ListenHost host, string? authorityFile)
{
    public const string Administrator = "admin", Scraper = "prometheus";

    private const string RecipientsKey = "cluster.archive.recipients";

    /// <summary>One that lies in the folder keep is from an earlier start, or the operator has put it there.</summary>
    private string? GivenAuthority => authorityFile ?? (folder.Keep.HasAuthority ? folder.Keep.Folder : null);

    /// <summary>The archive gets a key also while there is none, so that one that is added later is encrypted too.</summary>
    public async Task FoundAsync(Dictionary<string, string> identity)
    {
        var authority = CheckedAuthority(GivenAuthority);
        await EarlierCluster.RefuseIfArchivedAsync(ArchiveTarget.Read(given), mayJoin: true).ConfigureAwait(false);
        await EarlierCluster.RefuseIfDialledAsync(host, given.Port("akka.remote.dot-netty.tcp.port")).ConfigureAwait(false);
        var first = new Dictionary<string, string>
        {
            [ClientSettings.FirstUsersKey] = Definition.ListOf(
                ["user default off", UserLine(Administrator, "~* &* +@all"), UserLine(Scraper, "http:metrics")]),
        };
        if (given.TextList(RecipientsKey, "a list").Count == 0) first[RecipientsKey] = Definition.ListOf([$"{ArchiveKey().Recipient}"]);
        folder.Keep.Write(authority);
        folder.WriteFirst(first);
        folder.WriteMember(SecretFile.NewSecret(), authority, identity, hasJoined: false);
    }

    /// <summary>For a restored cluster, or one that has run on loopback. It keeps its users.</summary>
    public void Secure(TopologyContent topology, Dictionary<string, string> identity)
    {
        if (topology.Nodes.Length > 1)
            throw new NodeRefusedException($"the cluster in {folder.Data} has other nodes, which would lack the secret and the authority "
                + "that --listen makes. Start it and further nodes as before. docs/older-setups.md has the steps, also for TLS");
        if (SharedDocument.Read(topology.SharedConfig).NeedsNoPassword)
            throw new NodeRefusedException($"the cluster in {folder.Data} needs no password, and --listen would open it to the network. "
                + "Start it without --listen, send `CONFIG SET requirepass PASSWORD`, stop it, and repeat this command");
        string? kept = GivenAuthority;
        var authority = CheckedAuthority(kept);
        if (kept is null) folder.Keep.Write(authority);
        folder.WriteMember(SecretFile.NewSecret(), authority, identity, hasJoined: false);
    }

    private string UserLine(string name, string rules)
    {
        string password = StartFolder.ReadOrCreate(folder.Keep.PasswordFileOf(name), SecretFile.NewSecret);
        return $"user {name} on #{UserRules.HashOf(Encoding.UTF8.GetBytes(password))} {rules}";
    }

    private AgeIdentity ArchiveKey() =>
        AgeIdentity.Parse(StartFolder.ReadOrCreate(folder.Keep.ArchiveKeyFile, () => AgeIdentity.Generate().ToSecretText()));

    /// <param name="path">Null makes a new one.</param>
    private NodeAuthority CheckedAuthority(string? path)
    {
        var authority = path is null ? NodeAuthority.Create(DateTimeOffset.UtcNow) : OwnAuthority.Read(path);
        var checks = new StartChecks(given, host);
        checks.Try(authority, path is null ? "the new authority" : $"--authority {path}");
        checks.TryPorts();
        return authority;
    }
}
