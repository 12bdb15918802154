using Cluster.Server.Control.Keys;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Shards.Topology;

namespace Cluster.Server.Start;

/// <summary>
/// Gives a node without a token its secrets: it copies those of a <see cref="SecretsFolder"/>, or makes them as a cluster's first node.
/// Until the node has a topology, nothing depends on them (M48).
/// </summary>
/// <param name="given">The user's settings.</param>
/// <param name="authorityFile">The value of --authority.</param>
internal sealed class Founding(StartFolder folder, SettingsReader given, ListenHost host, string? authorityFile)
{
    private const string Guide = "docs/operations/seed-nodes.md";

    /// <summary>One that lies in the folder keep is from an earlier start, or the operator has put it there.</summary>
    private string? GivenAuthority => WantsNewAuthority ? null : authorityFile ?? (folder.Keep.HasAuthority ? folder.Keep.Folder : null);

    private bool WantsNewAuthority => authorityFile == OwnAuthority.New && !Path.Exists(authorityFile);

    /// <summary>For a node that is in no cluster yet.</summary>
    public async Task FoundAsync(Dictionary<string, string> identity)
    {
        if (SecretsFolder.NamedBy(given) is { } source)
        {
            var shared = CheckedCopyOf(source);
            StartFolder.Write(folder.FirstFile, shared.FirstSettings);
            folder.WriteMember(shared.Secret, shared.Authority, identity, hasJoined: false);
            return;
        }

        if (given.TextList(SettingsResolver.SeedNodesKey, "a list").Count > 0)
            throw new NodeRefusedException("--listen would make new secrets, which the seed nodes lack. To join their cluster, add "
                + "--join TOKEN. To create one with them, run `cluster secrets` once, and give every node that folder as "
                + $"{SecretSection.SecretsDir.Key} ({Guide})");
        var authority = CheckedAuthority(GivenAuthority, topology: null);
        await EarlierCluster.RefuseIfArchivedAsync(ArchiveTarget.Read(given), mayJoin: true).ConfigureAwait(false);
        await EarlierCluster.RefuseIfDialledAsync(host, given.Port("akka.remote.dot-netty.tcp.port")).ConfigureAwait(false);
        var first = folder.Keep.FirstSettings(needsArchiveKey: given.TextList(KeepFolder.RecipientsKey, "a list").Count == 0);
        folder.Keep.Write(authority);
        folder.WriteFirst(first);
        folder.WriteMember(SecretFile.NewSecret(), authority, identity, hasJoined: false);
    }

    /// <summary>For a restored cluster, or one that has run on loopback. It keeps its users.</summary>
    public void Secure(TopologyContent topology, Dictionary<string, string> identity)
    {
        var source = SecretsFolder.NamedBy(given);
        string cause = source is null ? "--listen" : SecretSection.SecretsDir.Key;
        if (topology.Nodes.Length > 1)
            throw new NodeRefusedException($"the cluster in {folder.Data} has other nodes, which would lack the secret and the authority "
                + $"of {cause}. Leave that out, and start it and further nodes as before. {Guide} has the steps, also for TLS");
        if (OpenPort.NeedsNoPassword(given, topology))
            throw new NodeRefusedException($"the cluster in {folder.Data} needs no password, and {cause} would open it to the network. "
                + $"Start it without {cause}, send `CONFIG SET requirepass PASSWORD`, stop it, and repeat this command");
        if (source is not null && topology.RestoredFrom is null)
        {
            var shared = CheckedCopyOf(source);
            folder.WriteMember(shared.Secret, shared.Authority, identity, hasJoined: false);
            return;
        }

        string? kept = GivenAuthority;
        if (source is not null && kept is null && !WantsNewAuthority)
            throw new NodeRefusedException($"a restored cluster takes nothing from {cause}, whose keys a rotation may have ended. "
                + "Add --authority with your folder keep. Then add the other nodes with --join TOKEN");
        if (kept is not null && topology.RestoredFrom is not null)
            new KeepFolder(kept).RefuseUnlessOf(SharedDocument.Read(topology.SharedConfig));
        var authority = CheckedAuthority(kept, topology);
        if (kept is null) folder.Keep.Write(authority);
        folder.WriteMember(SecretFile.NewSecret(), authority, identity, hasJoined: false);
    }

    private SecretsFolder.Content CheckedCopyOf(SecretsFolder source)
    {
        if (authorityFile is not null)
            throw new NodeRefusedException($"{SecretSection.SecretsDir.Key} and --authority are both set: remove one");
        var shared = source.Read();
        Check(shared.Authority, SecretSection.SecretsDir.Key, isNew: true);
        return shared;
    }

    /// <param name="path">Null makes a new one.</param>
    /// <param name="topology">Null for a new cluster. A restored one may keep an authority that only strict clients refuse.</param>
    private NodeAuthority CheckedAuthority(string? path, TopologyContent? topology)
    {
        string[]? retired = SharedDocument.Read(topology?.SharedConfig).Keys?.RetiredAuthorities;
        var authority = path is null ? NodeAuthority.Create(DateTimeOffset.UtcNow) : OwnAuthority.Read(path, retired: retired);
        Check(authority, path is null ? "the new authority" : $"--authority {path}", isNew: topology?.RestoredFrom is null);
        return authority;
    }

    private void Check(NodeAuthority authority, string origin, bool isNew)
    {
        var checks = new StartChecks(given, host);
        checks.Try(authority, origin, isNew);
        checks.TryPorts();
    }
}
