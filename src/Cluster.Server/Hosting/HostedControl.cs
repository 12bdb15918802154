using Cluster.Actors;
using Cluster.Server.Backend;
using Cluster.Server.Control.Keys;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Config;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>The running parts of the control plane: the stored users and settings, the keys, and the watches of their files.</summary>
internal sealed class HostedControl : IAsyncDisposable
{
    private readonly NodeSettings _configuration;
    private readonly AccessControl _access;
    private readonly ConfigFollower _follower;
    private readonly NodeSignals _signals;
    private readonly Func<TopologyContent?> _topology;
    private readonly ILogger _log;
    private SecretFile? _secretFile;
    private WatchedFile? _aclFile;

    /// <param name="stored">What the data folder has.</param>
    /// <param name="topology">Returns null until the node is in a cluster.</param>
    /// <param name="amendment">See <see cref="SharedConfigService.Amendment"/>.</param>
    public HostedControl(
        RespServices resp, PeerClient peers, NodeSignals signals, string dataFolder, SharedConfig? stored,
        Func<TopologyContent?> topology, Func<StoredSettings?> amendment, ILoggerFactory logs)
    {
        _configuration = resp.Config.Settings!;
        _access = resp.Access;
        _signals = signals;
        _topology = topology;
        _log = logs.CreateLogger("node");

        var usersLog = logs.CreateLogger("users");
        var firstUsers = FirstUsers.Parse(Settings.Get(RespSection.FirstUsers));
        var lines = new ChangedUserLines(dataFolder, firstUsers, _access, resp.Failures, usersLog);
        _follower = new ConfigFollower(resp, usersLog);
        var copy = new SharedCopy(_access, _configuration, resp.Failures, _follower, usersLog);
        Config = new SharedConfigService(resp.Node, _access, peers, copy, stored, lines, usersLog)
        {
            Refuse = signals.Refuse,
            RefusalOfUsers = () => OpenPort.RefusalIn(topology()!, Settings, _access.OwnDefault),
            MayGoOn = HasNewestSettings,
            Amendment = amendment,
        };
        resp.Config.Share = Config.CommitAsync;
        resp.Config.ShareChangedLines = Config.StoreChangedLinesAsync;
        Trials = new SettingTrials(resp.Node, peers, _configuration);
        Trials.Add(new ArchiveTrial(_configuration, () => topology()?.ClusterId));
        Trials.Add(new HttpsTrial(peers));
        resp.Config.Trials = Trials;
    }

    public SharedConfigService Config { get; }

    public SettingTrials Trials { get; }

    /// <summary>Null before <see cref="OpenKeys"/>.</summary>
    public NodeKeys? Keys { get; private set; }

    /// <summary>Why the files of users and of secrets are not in force. Each is null if its file is.</summary>
    public string?[] FileProblems => [_aclFile?.Problem, _secretFile?.Problem];

    private ClusterSettings Settings => _configuration.InForce.Settings;

    /// <summary>Gives the files of each kind of keys the parts of the node that use them.</summary>
    /// <param name="findArchiveKey">See <see cref="StoredKeys.FindArchiveKey"/>.</param>
    public NodeKeys OpenKeys(NodeHandle self, PeerClient peers, NodeMachine machine, Func<string?>? findArchiveKey, ILogger log)
    {
        _secretFile = new SecretFile(Settings, EndRemovedSecrets, _log);
        var credentials = new CredentialsFile(self, _configuration);
        credentials.Load(log);
        var files = new Dictionary<string, KeyFiles>
        {
            [KeyState.Secret] = _secretFile,
            [KeyState.Authority] = new AuthorityKeys(_configuration.InForce, peers, machine.Issuer, machine.Certificate),
            [KeyState.Credentials] = credentials,
        };
        var stored = new StoredKeys(_configuration, _access, _topology, Config.CommitAsync) { FindArchiveKey = findArchiveKey };
        return Keys = new NodeKeys(self, peers, stored, files, log);
    }

    /// <exception cref="SettingsException">The file is missing or invalid.</exception>
    public void LoadAclFile()
    {
        if (Settings.AclFile.Length > 0) _aclFile = AclFileWatch.Start(Settings.AclFile, _access, _follower.CloseRevoked, _log);
    }

    /// <summary>The users and settings that a cluster gets if this node founds it. It needs the users of the ACL file.</summary>
    public SharedConfig Founding() =>
        SharedDocument.Founding(StoredSettings.Of(_configuration.Own), FirstUsers.Of(Settings.Get(RespSection.FirstUsers), _access));

    /// <summary>Ends the start of a node that must not join that cluster as it is, before any shard depends on the node.</summary>
    /// <exception cref="OperationCanceledException">The signals say why.</exception>
    public void CheckJoin(TopologyContent topology)
    {
        if (OpenPort.RefusalIn(topology, Settings, _access.OwnDefault) is { } refusal)
        {
            _signals.Refuse(refusal);
            throw new OperationCanceledException("the cluster needs no password");
        }

        if (!_configuration.Fit(SharedDocument.SettingsOf(topology)))
        {
            _signals.Outdated.SetResult();
            throw new OperationCanceledException("the cluster has other settings");
        }
    }

    /// <summary>Called once the node has its backend.</summary>
    public void Start(NodeContext node)
    {
        Config.Start();
        Keys!.Start(() => node.LeadsMeta);
    }

    /// <summary>A node that stops reloads no file.</summary>
    public void BeginStop()
    {
        _secretFile?.Dispose();
        _aclFile?.Dispose();
    }

    public async ValueTask DisposeAsync()
    {
        await Config.DisposeAsync().ConfigureAwait(false);
        if (Keys is not null) await Keys.DisposeAsync().ConfigureAwait(false);
    }

    private void EndRemovedSecrets()
    {
        _access.NoteNewSecrets();
        _follower.CloseRevoked();
    }

    /// <summary>The cluster may have changed them while this node was away (M46).</summary>
    private bool HasNewestSettings()
    {
        try
        {
            if (_configuration.Fit(SharedDocument.SettingsOf(_topology()!))) return true;
        }
        catch (SettingsException e)
        {
            _log.LogError("going on with earlier settings, because the cluster's do not fit this node: {Cause}", e.Message);
            return true;
        }

        _signals.Outdated.TrySetResult();
        return false;
    }
}
