using System.Security.Cryptography;
using Cluster.Actors.Topology;
using Cluster.Node.Configuration;
using Cluster.Node.Local;
using Cluster.Server.Api.ClusterConfig;
using Cluster.Server.Redis.Shared;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.State;

namespace Cluster.Node.Start;

/// <summary>The command line of `cluster start` for one node. What it does follows from the data folder, so it can be repeated.</summary>
/// <param name="Authority">A file or a folder.</param>
internal sealed record StartRequest(
    string[] Files, string[] Definitions, string? Data, string? Listen, TokenSource? Token, string? Authority)
{
    /// <summary>What of the line has had no effect.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>The line names an archive for a restored cluster that has none.</summary>
    public bool BringsArchive { get; private set; }

    /// <summary>Writes what the folder lacks, and returns the node's settings.</summary>
    /// <exception cref="NodeRefusedException">The command line does not fit the folder, or the cluster refuses it.</exception>
    public async Task<(LoadedSettings Settings, StartFolder Folder)> PrepareAsync()
    {
        // Only once, because a file may be a pipe.
        var files = SettingsLoader.LayersOf(Files, [], dataDir: null);
        var given = SettingsLoader.Peek([.. SettingsLoader.LayersOf([], Definitions, Data), .. files]);
        var folder = new StartFolder(SettingsResolver.Folder(given));
        using var held = DataFolderLock.Acquire(folder.Data);
        RestoreMark.CheckWhole(CurrentPlatform.Files, folder.Data);
        var topology = StoredTopology.In(folder.Data);
        if (topology is not null && !SharedDocument.SettingsOf(topology).AreKept)
            throw new NodeRefusedException($"the cluster in {folder.Data} has formed without the defaults {DefaultSets.Newest}. Start it "
                + $"with `cluster node` as before, and run `cluster config adopt {DefaultSets.Newest}`. Or use another --data");
        // With shards and without a topology, the folder is damaged. The node says so.
        bool isNew = topology is null && !ShardFolders.AreIn(folder.Data);
        if (isNew && ShardFolders.AreIn(Path.Combine(folder.Data, LocalPlan.NameOf(0))))
            throw new NodeRefusedException($"{folder.Data} has the cluster of a start with --nodes. Repeat that, or use another --data");
        if (topology is { Nodes.Length: 1 }) await CheckLateProtectionAsync(given, topology).ConfigureAwait(false);
        if ((Listen ?? folder.Host) is { } name)
        {
            var host = ListenHost.Of(name);
            if (isNew) await EnterAsync(folder, given, host).ConfigureAwait(false);
            else Resume(folder, given, host, topology);
            folder.WriteForNetwork(host.Name);
        }
        else if (Token is null && Authority is null && folder.JoinedPin is null) folder.WriteForLoopback();
        else throw new NodeRefusedException("--listen HOST is missing: the name or address at which other machines reach this one");

        string[] first = isNew && folder.IsMember ? [folder.FirstFile] : [];
        if (folder.IsMember && !File.Exists(folder.AuthorityKeyFile) && given.Text("cluster.tls.certificate").Length == 0)
            throw new NodeRefusedException("the authority has come without its key. Put that into the file of --authority on the first "
                + "node, or give each node -D cluster.tls.certificate=FILE");
        var written = SettingsLoader.LayersOf([folder.NodeFile, .. first], [], dataDir: null);
        var loaded = SettingsLoader.Load([.. SettingsLoader.LayersOf([], Definitions, folder.Data), .. files, .. written]);
        if (isNew && folder.JoinedPin is not null && loaded.Settings.BootstrapExpect != 0)
            throw new NodeRefusedException("remove cluster.bootstrap-expect: a node that joins must never create a cluster");
        if (isNew && !folder.IsMember && loaded.Settings.SeedNodes.IsEmpty)
            await EarlierCluster.RefuseIfArchivedAsync(loaded.Settings.Archive, mayJoin: false).ConfigureAwait(false);
        return (loaded, folder);
    }

    /// <summary>Among several nodes this is an alarm, because the node may have missed the change.</summary>
    private async Task CheckLateProtectionAsync(SettingsReader given, TopologyContent topology)
    {
        var cluster = SharedDocument.Read(topology.SharedConfig);
        BringsArchive = given.Text(Protection.ArchiveKey).Length > 0
            && cluster.Config!.Values.GetValueOrDefault(Protection.ArchiveKey) == "";
        if (BringsArchive && topology.RestoredFrom is null)
            throw new NodeRefusedException("the cluster has no archive, and a start does not change its settings. "
                + "Start it without one, run `cluster config set archive.url URL`, and restart it");
        if ((given.IsList(ClientSettings.PasswordKey) || given.Text(ClientSettings.PasswordKey).Length > 0) && cluster.NeedsNoPassword)
            throw new NodeRefusedException("the cluster needs no password, and a start does not change its users. "
                + "Start it without one, and send `CONFIG SET requirepass PASSWORD`");
        if (BringsArchive)
            await EarlierCluster.RefuseUnlessReplacedAsync(ArchiveTarget.Read(given)!, topology.ClusterId).ConfigureAwait(false);
    }

    private static Dictionary<string, string> IdentityOf(SettingsReader given, ListenHost host)
    {
        const string PortKey = "cluster.resp.port";
        int port = given.Port(PortKey);
        bool isUsual = port == SettingsLoader.Reference.GetInt(PortKey);
        return new()
        {
            ["cluster.name"] = given.Text("cluster.name"),
            [StartFolder.NameKey] = given.IsGiven(StartFolder.NameKey) ? given.Text(StartFolder.NameKey) : host.NodeName(port, isUsual),
        };
    }

    private static NodeAuthority AuthorityOf(StartFolder folder)
    {
        try
        {
            return new(new NodeAuthority(File.ReadAllText(folder.AuthorityFile), key: null).Roots().ExportCertificatePems(), key: null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new NodeRefusedException($"{folder.AuthorityFile}: {e.Message}");
        }
    }

    /// <summary>A node that has ever begun to join never founds a cluster.</summary>
    private async Task EnterAsync(StartFolder folder, SettingsReader given, ListenHost host)
    {
        var identity = IdentityOf(given, host);
        if (Token is null && folder.JoinedPin is null)
        {
            await new Founding(folder, given, host, Authority).FoundAsync(identity).ConfigureAwait(false);
            return;
        }

        var checks = new StartChecks(given, host);
        checks.TryPorts();
        bool hasSecrets = folder is { IsMember: true, JoinedPin: not null };
        if (Token is null && !hasSecrets)
            throw new NodeRefusedException($"{folder.Data} has begun to join a cluster: add --join TOKEN again, or delete that folder");
        var token = hasSecrets ? Token?.TryRead() : Token!.Read();
        try
        {
            // The secrets that it has may have been rotated since.
            if (token is not null) await Joining.JoinAsync(folder, token, identity, checks).ConfigureAwait(false);
        }
        catch (NodeRefusedException e) when (hasSecrets && token!.Pin.SequenceEqual(folder.JoinedPin))
        {
            Notes.Add($"going on with the secrets of an earlier start, because {e.Message}");
        }

        folder.Rename(identity[StartFolder.NameKey]);
    }

    private void Resume(StartFolder folder, SettingsReader given, ListenHost host, TopologyContent? topology)
    {
        if (Token is not null) PassOverToken(folder, topology);
        if (!folder.IsMember && topology is not null)
            new Founding(folder, given, host, Authority).Secure(topology, IdentityOf(given, host));
        if (Authority is null || !Path.Exists(Authority)) return;
        if (AuthorityOf(folder).Fingerprints.Contains(OwnAuthority.Read(Authority).Fingerprints[0])) return;
        if (SharedDocument.Read(topology?.SharedConfig).Keys?.Rotations.ContainsKey(KeyState.Authority) != true)
            throw new NodeRefusedException($"--authority: the cluster has another, in {folder.AuthorityFile}. Leave the option out, "
                + $"and change it with `cluster rotate authority --authority {ShellWord.Of(Authority)}`");
        Notes.Add("--authority has no effect, because the cluster's authority has been rotated");
    }

    /// <summary>
    /// A member needs no token, and cannot tell an old one of its cluster from a foreign one. Only a node that has never had a peer
    /// was surely meant to join another cluster.
    /// </summary>
    private void PassOverToken(StartFolder folder, TopologyContent? topology)
    {
        bool wasAlone = folder.JoinedPin is null && topology is not ({ Nodes.Length: > 1 } or { Life.Left.IsEmpty: false });
        var token = wasAlone ? Token!.Read() : Token!.TryRead();
        if (folder.IsMember && (token is null || IsOwn(token.Pin))) return;
        const string HowToJoin = "To join that one as a new node, move the folder away, or name another with --data";
        if (!folder.IsMember || wasAlone)
            throw new NodeRefusedException($"{folder.Data} belongs to another cluster than the token. {HowToJoin}");
        Notes.Add($"the token is ignored, because {folder.Data} is in a cluster. It may be of another. {HowToJoin}");

        bool IsOwn(ReadOnlySpan<byte> pin) => pin.SequenceEqual(folder.JoinedPin) || pin.SequenceEqual(AuthorityOf(folder).Pin);
    }
}
