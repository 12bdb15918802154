using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Cluster.Actors.Topology;
using Cluster.Node.Configuration;
using Cluster.Server.Redis.Shared;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Storage.Archive.Age;

namespace Cluster.Node.Start;

/// <summary>Makes the secrets of a cluster's first node. Until that node has a topology, nothing depends on them.</summary>
/// <param name="given">The user's settings.</param>
/// <param name="authorityFile">The value of --authority.</param>
internal sealed class Founding(StartFolder folder, SettingsReader given, string? authorityFile)
{
    public const string Administrator = "admin", Scraper = "prometheus";

    private const string RecipientsKey = "cluster.archive.recipients";

    /// <summary>The archive gets a key also while there is none, so that one that is added later is encrypted too.</summary>
    public async Task FoundAsync(ListenHost host, Dictionary<string, string> identity)
    {
        var authority = Authority();
        await EarlierCluster.RefuseIfArchivedAsync(ArchiveTarget.Read(given), mayJoin: true).ConfigureAwait(false);
        await EarlierCluster.RefuseIfDialledAsync(host, given.Port("akka.remote.dot-netty.tcp.port")).ConfigureAwait(false);
        var first = new Dictionary<string, string>
        {
            [ClientSettings.FirstUsersKey] = Definition.ListOf(
                ["user default off", UserLine(Administrator, "~* &* +@all"), UserLine(Scraper, "http:metrics")]),
        };
        if (given.TextList(RecipientsKey, "a list").Count == 0) first[RecipientsKey] = Definition.ListOf([$"{ArchiveKey().Recipient}"]);
        folder.Write(Path.Combine(folder.Keep, "authority.pem"), authority.Certificates);
        folder.WriteFirst(first);
        folder.WriteMember(NewSecret(), authority, identity, hasJoined: false);
    }

    /// <summary>For a restored cluster, or one that has run on loopback. It keeps its users.</summary>
    public void Secure(TopologyContent topology, Dictionary<string, string> identity)
    {
        if (topology.Nodes.Length > 1)
            throw new NodeRefusedException($"the cluster in {folder.Data} has other nodes, which would lack the secret and the authority "
                + "that --listen makes. Start this node as before; docs/operations/security.md has the steps for TLS");
        if (SharedDocument.Read(topology.SharedConfig).NeedsNoPassword)
            throw new NodeRefusedException($"the cluster in {folder.Data} needs no password, and --listen would open it to the network. "
                + "Start it without --listen, send `CONFIG SET requirepass PASSWORD`, stop it, and repeat this command");
        folder.WriteMember(NewSecret(), Authority(), identity, hasJoined: false);
    }

    private static string NewSecret() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    private string UserLine(string name, string rules)
    {
        string password = folder.ReadOrCreate(Path.Combine(folder.Keep, $"{name}.password"), NewSecret);
        return $"user {name} on #{UserRules.HashOf(Encoding.UTF8.GetBytes(password))} {rules}";
    }

    private AgeIdentity ArchiveKey() =>
        AgeIdentity.Parse(folder.ReadOrCreate(folder.ArchiveKeyFile, () => AgeIdentity.Generate().ToSecretText()));

    private NodeAuthority Authority()
    {
        if (authorityFile is null) return NodeAuthority.Create(DateTimeOffset.UtcNow);
        try
        {
            var own = NodeAuthority.Parse(File.ReadAllText(authorityFile));
            if (own.Key is null || own.Roots()[0].Extensions.OfType<X509KeyUsageExtension>().Any()) return own;
            throw new CryptographicException("it names no key usage, so Python and other strict clients would refuse it. "
                + "With openssl, add -addext keyUsage=critical,keyCertSign");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new NodeRefusedException($"--authority {authorityFile}: {e.Message}");
        }
    }
}
