using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Hosting;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.State;

namespace Cluster.Server.Start;

/// <summary>One run of a <see cref="StartRequest"/>. A folder that is in a cluster is checked before anything is written to it.</summary>
internal sealed class Preparation
{
    /// <summary>The folder of the first of several nodes, within that of --nodes.</summary>
    private const string FirstOfSeveral = "node-1";

    private readonly StartRequest _request;
    private readonly StartFolder _folder;
    private readonly List<string> _notes = [];

    /// <summary>The user's settings. The highest priority comes first.</summary>
    private readonly List<ConfigLayer> _layers;
    private readonly SettingsReader _given;

    public Preparation(StartRequest request)
    {
        _request = request;
        // Only once, because a file may be a pipe.
        _layers = SettingsLoader.LayersOf(request.Files, request.Definitions, request.Data);
        _given = SettingsLoader.Peek(_layers);
        _folder = new StartFolder(SettingsResolver.Folder(_given));
    }

    public async Task<PreparedStart> RunAsync()
    {
        var host = FindHost();
        // Without a host nothing is written, so wrong settings leave no folder behind.
        using var held = host is null ? null : DataFolderLock.Acquire(_folder.Data);
        if (Directory.Exists(_folder.Data)) NodeStorage.RefuseUnfinishedRestore(_folder.Data);
        var topology = StoredTopology.In(_folder.Data);
        // With shards and without a topology, the folder is damaged. The node says so.
        bool isNew = topology is null && !ShardFolders.AreIn(_folder.Data);
        if (isNew && ShardFolders.AreIn(Path.Combine(_folder.Data, FirstOfSeveral)))
            throw new NodeRefusedException($"{_folder.Data} has the cluster of a start with --nodes. Repeat that, or use another --data");
        if (topology is not null) RefuseOpenPort(topology, host);
        if (topology is { Nodes.Length: 1 }) RefuseLatePassword(topology);
        bool bringsArchive = topology is { Nodes.Length: 1 } && await BringsArchiveAsync(topology).ConfigureAwait(false);
        if (host is not null) await EnrolAsync(host, topology, isNew).ConfigureAwait(false);

        if (File.Exists(_folder.NodeFile)) _layers.Add(ConfigLayer.FromFile(_folder.NodeFile));
        if (isNew && _folder.IsMember && File.Exists(_folder.FirstFile)) _layers.Add(ConfigLayer.FromFile(_folder.FirstFile));
        if (_request.FindSeeds is { } find)
        {
            // Until the seed nodes are known, only a sole founder passes the checks.
            var alone = SettingsLoader.Load([Definition.Parse($"{NodeSection.BootstrapExpect.Key}=1"), .. _layers]);
            _layers.Insert(0, Definition.Parse(await find(alone.Settings).ConfigureAwait(false)));
        }

        var loaded = _request.Rejoins || (isNew && _folder.JoinedPin is not null) ? LoadToJoin() : SettingsLoader.Load(_layers);
        if (isNew && loaded.Settings.BootstrapExpect > 0) loaded = await CheckFounderAsync(loaded).ConfigureAwait(false);
        bool hasMadeSecrets = _folder is { IsMember: true, JoinedPin: null } && SecretsFolder.NamedBy(_given) is null;
        return new(loaded, _folder, _notes, bringsArchive) { HasMadeSecrets = hasMadeSecrets };
    }

    /// <inheritdoc cref="StartRequest.Try"/>
    public void Try()
    {
        var topology = StoredTopology.In(_folder.Data) ?? throw new NodeRefusedException($"{_folder.Data} is in no cluster");
        if (FeatureRange.OfThisProcess().Refusal("this node", topology.RequiredLevel) is { } refusal)
            throw new NodeRefusedException(refusal);
        RefuseOpenPort(topology, FindHost());
        if (File.Exists(_folder.NodeFile)) _layers.Add(ConfigLayer.FromFile(_folder.NodeFile));
        SharedDocument.SettingsOf(topology).ApplyTo(SettingsLoader.Load(_layers));
    }

    /// <summary>Null unless the data folder has the node's secrets, or is to get them.</summary>
    private ListenHost? FindHost()
    {
        bool hasSecretsDir = SecretsFolder.NamedBy(_given) is not null;
        if (hasSecretsDir) RefuseSecondSecrets();
        if (_request.Listen is { } typed) return ListenHost.Of(typed, "--listen");
        if (hasSecretsDir && _given.IsGiven(StartFolder.HostKey)) return Configured();
        if (_folder.Host is { } last) return ListenHost.Of(last, "--listen");
        if (hasSecretsDir) return Configured();
        return _request is { Token: null, Authority: null } && _folder.JoinedPin is null
            ? null
            : throw new NodeRefusedException("--listen HOST is missing: the name or address at which other machines reach this one");

        ListenHost Configured() => ListenHost.Of(_given.Text(StartFolder.HostKey), StartFolder.HostKey);
    }

    private void RefuseSecondSecrets()
    {
        string[] keys = [SecretSection.Secret.Key, SecretSection.SecretFile.Key, AuthorityFiles.CertificatesKey, AuthorityFiles.KeyKey];
        if (Array.Find(keys, _given.IsGiven) is { } other)
            throw new NodeRefusedException($"{SecretSection.SecretsDir.Key} and {other} are both set: remove one");
    }

    private void RefuseOpenPort(TopologyContent topology, ListenHost? host)
    {
        string clients = host is null || _given.IsGiven(RespSection.Host.Key) ? _given.Get(RespSection.Host) : host.Name;
        if (OpenPort.RequiresPassword(clients, _given.Get(SecuritySection.AllowInsecure)) && OpenPort.NeedsNoPassword(_given, topology))
            throw new NodeRefusedException(OpenPort.RefusalOf(clients, topology));
    }

    /// <summary>
    /// In a folder without hashes of its user lines, a new password would count as unchanged and have no effect. Among several nodes this
    /// is an alarm, because the node may have missed a change.
    /// </summary>
    private void RefuseLatePassword(TopologyContent topology)
    {
        if (_given.Get(RespSection.Password).AreNeeded && ChangedUserLines.SeenIn(_folder.Data) is null
            && SharedDocument.Read(topology.SharedConfig) is { Config.AreKept: true, NeedsNoPassword: true })
            throw new NodeRefusedException("the cluster needs no password, and this start does not change its users. "
                + "Start it without one, and send `CONFIG SET requirepass PASSWORD`");
    }

    /// <summary>
    /// For a single node. If its cluster cannot take the archive of a command line, that line is refused. A file may be shared with other
    /// nodes, or date from before a restore, so the node then runs with an alarm. So it does if the store fails.
    /// </summary>
    private async Task<bool> BringsArchiveAsync(TopologyContent topology)
    {
        bool hasNone = SharedDocument.SettingsOf(topology).Values.GetValueOrDefault(Protection.ArchiveKey) == "";
        if (!hasNone || _given.Text(Protection.ArchiveKey).Length == 0) return false;
        string? obstacle;
        try
        {
            obstacle = topology.RestoredFrom is null
                ? "the cluster has no archive, and a start does not change its settings. "
                    + "Start it without one, run `cluster config set archive.url URL`, and restart it"
                : await EarlierCluster.WhyNotBesideAsync(ArchiveTarget.Read(_given)!, topology.ClusterId).ConfigureAwait(false);
        }
        catch (ObjectStoreException e)
        {
            _notes.Add($"the node runs without a backup, because it cannot archive there: {e.Message}");
            return false;
        }

        if (obstacle is null) return true;
        if (!_layers.First(layer => layer.Config.HasPath(Protection.ArchiveKey)).IsFile) throw new NodeRefusedException(obstacle);
        _notes.Add($"the node runs without a backup: {obstacle}");
        return false;
    }

    private async Task EnrolAsync(ListenHost host, TopologyContent? topology, bool isNew)
    {
        var enrolment = new Enrolment(_folder, _given, host, _request.Token, _request.Authority, _notes);
        if (isNew && !(_request.Rejoins && _folder.IsMember)) await enrolment.EnterAsync().ConfigureAwait(false);
        else enrolment.Resume(topology);
        _folder.WriteForNetwork(host.Name);
        if (_folder.IsMember && !File.Exists(_folder.AuthorityKeyFile) && _given.Get(SecuritySection.Certificate).Length == 0)
            throw new NodeRefusedException("the authority has come without its key. Put that into the file of --authority on the first "
                + "node, or give each node -D cluster.tls.certificate=FILE");
    }

    /// <summary>The node creates no cluster, whatever its settings say.</summary>
    private LoadedSettings LoadToJoin() => SettingsLoader.Load([Definition.Parse($"{NodeSection.BootstrapExpect.Key}=0"), .. _layers]);

    /// <summary>For a new node whose settings let it create a cluster. Returns those that it runs with.</summary>
    private async Task<LoadedSettings> CheckFounderAsync(LoadedSettings loaded)
    {
        var settings = loaded.Settings;
        bool isAloneByDefault = !settings.SeedNodes.Any() && !_given.IsGiven(NodeSection.BootstrapExpect.Key);
        if (isAloneByDefault && _request.RefusalToFoundAlone is { } refusal) throw new NodeRefusedException(refusal);
        string self = $"@{settings.Remoting.Host}:{settings.Remoting.Port}";
        bool hasPeers = settings.BootstrapExpect > 1 || settings.SeedNodes.Any(seed => !seed.EndsWith(self, StringComparison.Ordinal));
        if (hasPeers && await EarlierCluster.WhyOnlyJoinAsync(settings.Archive).ConfigureAwait(false) is { } cause)
        {
            _notes.Add(cause);
            return LoadToJoin();
        }

        // A node with peers may be joining a cluster that has this authority already.
        if (!hasPeers && !_folder.IsMember && settings.Authority is { IssuesOwn: true } files) TryAuthority(files, settings);

        // A first node that makes its secrets has looked before it made them.
        bool hasLooked = _folder.IsMember && SecretsFolder.NamedBy(_given) is null;
        if (!hasPeers && !hasLooked) await EarlierCluster.RefuseIfArchivedAsync(settings.Archive, _folder.IsMember).ConfigureAwait(false);
        if (!OpenPort.RequiresPassword(settings.Resp.Host, settings.AllowInsecure) || !WouldNeedNoPassword()) return loaded;
        if (!hasPeers && !_folder.IsMember && TryGeneratePassword()) return SettingsLoader.Load(_layers);
        throw new NodeRefusedException(OpenPort.RefusalOf(settings.Resp.Host, topology: null));
    }

    private static void TryAuthority(AuthorityFiles files, ClusterSettings settings)
    {
        try
        {
            var authority = CertificateIssuer.Read(files);
            OwnAuthority.Try(authority, CertificateIssuer.HostsOf(settings), AuthorityFiles.CertificatesKey, isNew: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new NodeRefusedException($"{AuthorityFiles.CertificatesKey}: {e.Message}");
        }
    }

    private bool WouldNeedNoPassword() => OpenPort.NeedsNoPassword(SettingsLoader.Peek(_layers), topology: null);

    /// <summary>Returns false if the user's own users override it.</summary>
    private bool TryGeneratePassword()
    {
        using var held = DataFolderLock.Acquire(_folder.Data);
        string line = _folder.Keep.UserLine(AccessControl.DefaultName, "~* &* +@all");
        _layers.Add(Definition.Parse($"{ClientSettings.FirstUsersKey}={Definition.ListOf([line])}"));
        _notes.Add("clients need a password, because the node listens beyond loopback. A new one is in "
            + _folder.Keep.PasswordFileOf(AccessControl.DefaultName));
        return !WouldNeedNoPassword();
    }
}
