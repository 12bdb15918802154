using Akka.Actor;
using Cluster.Actors;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Actors.Time;
using Cluster.Actors.Topology;
using Cluster.Node.BucketCluster;
using Cluster.Node.CommandLine;
using Cluster.Node.Configuration;
using Cluster.Node.Http;
using Cluster.Node.Resp;
using Cluster.Node.SqliteCluster;
using Cluster.Storage.Time;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Hosting;

/// <summary>
/// A node's lifecycle: data folder → listeners (clients wait) → ActorSystem → topology and shards → ready. Shutdown reverses it. Storage
/// and listeners last as long as the process. The ActorSystem may be replaced.
/// </summary>
internal sealed class NodeHost : INodeHost, IAsyncDisposable
{
    /// <summary>How long a clean leave may take; the data is safe without it.</summary>
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(8);

    /// <summary>The time allowed for all leadership transfers. Each transfer has its own shorter timeout.</summary>
    private static readonly TimeSpan LeadershipTransferTimeout = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan LeaderPoll = TimeSpan.FromMilliseconds(5);

    private readonly LoadedSettings _loaded;
    private readonly ClusterSettings _settings;
    private readonly TextWriter _output;
    private readonly ILoggerFactory _logs;
    private readonly ILogger _log;
    private readonly NodeHealth _health = new();
    private readonly LiveTopology _topology = new();
    private readonly NodeClocks _clocks;
    private readonly TaskCompletionSource<string> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NodeEntry> _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _admission = new(TaskCreationOptions.RunContinuationsAsynchronously);
    /// <summary>The time source for all shard timers.</summary>
    private readonly TimeProvider _time = BootClock.Instance ?? TimeProvider.System;
    private readonly FeatureRange _levels = FeatureRange.OfThisProcess();
    private volatile IActorRef? _guardian;
    private NodeStorage? _storage;
    private RespServices? _resp;
    private Listeners? _listeners;
    private ActorSystemRunner? _actors;
    private WatchedFile? _secretFile;
    private WatchedFile? _aclFile;
    private NodeCertificate? _certificate;
    private NodeContext? _node;
    private ClockService? _clockKeeper;
    private Task _becomingReady = Task.CompletedTask;
    private volatile bool _stopping;
    private int _started;

    /// <param name="logs">Disposed with the node. Null: the log goes to stderr.</param>
    public NodeHost(LoadedSettings loaded, TextWriter output, ILoggerFactory? logs = null)
    {
        _loaded = loaded;
        _settings = loaded.Settings;
        _clocks = new NodeClocks(new HybridClock(_time, _settings.MaxClockSkew), Random.Shared.NextInt64(1, long.MaxValue))
        {
            TrustsOwnClock = _settings.TrustClock,
        };
        _output = output;
        _logs = logs ?? NodeLog.Create(loaded.AkkaConfig.GetString("akka.loglevel"));
        _log = _logs.CreateLogger("node");
    }

    public NodeHealth Health => _health;

    /// <summary>Completes with the node's addresses when it prints its ready line.</summary>
    public Task<NodeEntry> Ready => _ready.Task;

    /// <summary>The address advertised to clients, with the actual port.</summary>
    private string RespAddress
    {
        get
        {
            string host = _settings.RespAnnounced.Host.Length > 0 ? _settings.RespAnnounced.Host : _settings.Resp.Host;
            int port = _settings.RespAnnounced.Port > 0 ? _settings.RespAnnounced.Port : _listeners!.RespPort;
            return $"{host}:{port}";
        }
    }

    private string HttpAddress => $"{_settings.Http.Host}:{_listeners!.HttpPort}";

    /// <summary>A peer given "0.0.0.0" would connect to itself.</summary>
    private string AnnouncedHttpAddress =>
        _settings.Http.Host is "0.0.0.0" or "::" ? $"{_settings.Remoting.Host}:{_listeners!.HttpPort}" : HttpAddress;

    /// <exception cref="SettingsException">The node cannot start as configured.</exception>
    public async Task StartAsync()
    {
        foreach (string warning in _loaded.Warnings) _log.LogWarning("{Warning}", warning);
        _storage = NodeStorage.Open(_settings, _logs);
        RefuseUnfit(_storage);
        if (_settings.Sqlite.Databases.Count > 0) _health.Sqlite = new ClusterDatabases(_settings);
        _health.Space = _storage.Environment.Space;
        _health.Clocks = _clocks;
        _clockKeeper = new ClockService(_clocks, _storage, _logs.CreateLogger("clock"));
        _resp = new RespServices(
            _storage.State.NodeId, _settings.NodeName, VersionVerb.Version, _settings.Routing, _topology, new RespMetrics())
        {
            Sessions = new SessionIssuer(_clocks.Hybrid),
            Identity = _settings.Identity,
            DefaultPolicy = _settings.CommitPolicy,
            MaxStaleness = _settings.MaxStaleness,
            Access = new AccessControl(_settings.RespPassword.Hashes),
            KeyScope = _settings.KeyScope,
            Listener = () => (_settings.Resp.Host, _listeners?.RespPort ?? _settings.Resp.Port),
            WriteTimeout = _settings.WriteTimeout,
        };
        if (_settings.Tls.AreGiven)
        {
            _certificate = new NodeCertificate(_settings.Tls, _log);
            _health.Certificate = _certificate;
        }

        if (_settings.AclFile.Length > 0) _aclFile = AclFileWatch.Start(_settings.AclFile, _resp, _log);
        _resp.Admission = _admission.Task;
        if (_settings.SecretFile.Length > 0) _secretFile = new WatchedFile(ReloadSecrets, _settings.SecretFile);
        _actors = new ActorSystemRunner(_settings, _loaded.AkkaConfig, _certificate, _logs, Populate);
        var listening = Task.Run(() => Listeners.StartAsync(_settings, _resp, _health, _logs));
        try
        {
            _actors.Open();
            _health.PeerTls = _actors.Tls;
        }
        finally
        {
            _listeners = await listening.ConfigureAwait(false);
        }

        _actors.Start();
        if (_resp.Guard.Limits.ConnectionsMax is var clients && clients < _settings.ClientLimits.ConnectionsMax)
            _log.LogWarning("cluster.resp.max-clients is lowered to {Clients}: raise the limit of open files (ulimit -n)", clients);
    }

    /// <summary>Fails the start before any port is opened.</summary>
    private void RefuseUnfit(NodeStorage storage)
    {
        var state = new BootstrapFile(storage.Environment.Files, storage.Folder).Load();
        if (state.Refusal(storage.Folder, storage.State.ClusterId, _levels) is { } reason) throw new NodeRefusedException(reason);
    }

    /// <summary>Reloads the secrets. Authenticated links stay open.</summary>
    private void ReloadSecrets()
    {
        try
        {
            string text = File.ReadAllText(_settings.SecretFile);
            if (!new SharedSecrets(text).AreNeeded) throw new FormatException("there is no secret in it");
            _settings.Secret.Replace(text);
            _log.LogInformation("reloaded the shared secrets from {File}", _settings.SecretFile);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            _log.LogError("keeping the previous shared secrets: {File}: {Cause}", _settings.SecretFile, e.Message);
        }
    }

    void INodeHost.Refused(string line) => _refused.TrySetResult(line);

    void INodeHost.Waiting(string text)
    {
        if (text.Length == 0) return;
        _log.LogInformation("{Text}", text);
        if (_resp!.Backend is not null) return;
        _health.NotReadyBecause = text;
        _resp.Loading = "LOADING " + text;
        _admission.TrySetResult();
    }

    void INodeHost.Started(TopologyContent topology)
    {
        _topology.Attach(_node!);
        _log.LogInformation(
            "in cluster {Cluster}: nodes {Nodes}, shards {Shards}, topology {Epoch}", topology.ClusterId, topology.Nodes.Length,
            topology.ShardCount, topology.Epoch);
        if (Interlocked.Exchange(ref _started, 1) == 1) return; // only the ActorSystem was replaced
        var prepared = topology.Nodes.Length == 1
            ? Task.CompletedTask // it leads at once
            : Task.Factory.StartNew(FirstLeadership.Prepare, CancellationToken.None, TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
        _becomingReady = BecomeReadyAsync(_node!.Shards!, HostAndPort(_node.Contact.Self.Remote), prepared);
    }

    void INodeHost.RebuildNeeded(string reason) => _actors!.Rebuild(reason);

    /// <summary>
    /// Starts the node's actors in a new ActorSystem. Their shared context, including the port, is created with the first system.
    /// </summary>
    private void Populate(ActorSystem system)
    {
        _node ??= CreateContext(((ExtendedActorSystem)system).Provider.DefaultAddress);
        NodeExtension.Get(system).Context = _node;
        _guardian = system.ActorOf(NodeGuardian.Props(_node), NodeGuardian.Name);
    }

    private NodeContext CreateContext(Address address)
    {
        var state = _storage!.State;
        return new NodeContext
        {
            Contact = new DiscoverySettings
            {
                Self = new NodeEntry(
                    state.NodeId, _settings.NodeName, address.ToString(), RespAddress, AnnouncedHttpAddress, _settings.Region),
                DataFolder = _storage.Folder,
                ProcessId = Random.Shared.NextInt64(1, long.MaxValue),
                StartedAt = _clocks.Hybrid.Next(),
                Seeds = _settings.SeedNodes,
                Expect = _settings.BootstrapExpect,
                Shards = _settings.Shards,
                Replicas = _settings.Replicas,
                Levels = _levels,
            },
            BootstrapStore = new BootstrapFile(_storage.Environment.Files, _storage.Folder),
            Clocks = _clocks,
            Time = _time,
            Host = this,
            Membership = new MembershipSettings
            {
                DownAfter = _settings.DownAfter,
                LinkHeartbeat = _settings.ElectionTimeout / 3,
                ReplaceAfter = _settings.ReplaceAfter,
                MovesPerNode = _settings.MovesPerNode,
                AdminTimeout = _settings.WriteTimeout,
            },
            Secrets = _settings.Secret,
            OpenShards = OpenShards,
        };
    }

    /// <summary>Runs off the dispatchers. Each shard's recovery starts with its actor.</summary>
    private HostedShards OpenShards(TopologyContent topology)
    {
        _storage!.BelongTo(topology.ClusterId);
        if (_settings.NamesShards && _settings.Shards != topology.ShardCount)
            _log.LogWarning("cluster.shards = {Wanted} has no effect: this cluster was formed with {Shards}. "
                + "Another count needs new data folders", _settings.Shards, topology.ShardCount);
        if (_settings.Archive is { } archive)
        {
            var root = ArchiveHosting.RootOf(archive, topology.Lineage);
            _health.Restore = new RestoreEndpoint(
                archive, root,
                TestRestore.Start(archive, root, _storage.Folder, () => _node!.LeadsMeta, _logs.CreateLogger("test-restore")));
        }

        var shards = new HostedShards(_storage, _settings, topology.Lineage, topology.ShardCount, _clocks, _time)
        {
            FeatureLevel = () => _node!.Topology?.Content.Level ?? topology.Level,
        };
        _clockKeeper!.Attach(shards.WakeAll);
        return shards;
    }

    private static string HostAndPort(string address) => address[(address.IndexOf('@') + 1)..];

    /// <summary>Runs until asked to stop and returns the exit code.</summary>
    /// <exception cref="NodeRefusedException">The cluster or the node's own data conflicts with its configuration.</exception>
    public async Task<int> RunAsync(Task stopAsked)
    {
        var first = await Task.WhenAny(stopAsked, _refused.Task).ConfigureAwait(false);
        if (first == _refused.Task) throw new NodeRefusedException(await _refused.Task.ConfigureAwait(false));
        _log.LogInformation("stopping");
        return ExitCode.Ok;
    }

    /// <summary>
    /// Shuts down in order: stop accepting clients, transfer leaderships while serving existing clients, close connections between replies,
    /// leave the cluster, close the shards, unlock the folder.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _stopping = true;
        _admission.TrySetResult();
        _secretFile?.Dispose();
        _aclFile?.Dispose();
        _certificate?.Dispose();
        _health.NotReadyBecause = "stopping";
        if (_listeners is not null) await _listeners.StopAcceptingClientsAsync().ConfigureAwait(false);
        if (_health.Sqlite is { } sqlite) await sqlite.DisposeAsync().ConfigureAwait(false);
        await TransferLeadershipsAsync().ConfigureAwait(false);
        if (_listeners is not null) await _listeners.DisposeAsync().ConfigureAwait(false);
        if (_health.Buckets is { IsValueCreated: true } buckets) await buckets.Value.DisposeAsync().ConfigureAwait(false);
        if (_actors is not null) await _actors.StopAsync(LeaveTimeout).ConfigureAwait(false);
        await _becomingReady.ConfigureAwait(false);
        if (_health.Restore?.Test is { } test) await test.DisposeAsync().ConfigureAwait(false);
        _node?.Shards?.Dispose();
        if (_clockKeeper is not null) await _clockKeeper.DisposeAsync().ConfigureAwait(false);
        _storage?.Dispose();
        _logs.Dispose();
    }

    private async Task TransferLeadershipsAsync()
    {
        if (_guardian is not { } guardian || _node?.Shards is null) return;
        try
        {
            await guardian.Ask<LeadershipsTransferred>(TransferAllLeaderships.Instance, LeadershipTransferTimeout).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            _log.LogWarning("not every leadership was transferred within {Seconds} s; "
                + "clients of the remaining shards wait for an election. "
                + "Run `cluster placement --at` against another node to list unreachable nodes",
                LeadershipTransferTimeout.TotalSeconds);
        }
    }

    /// <summary>
    /// Admits clients once the shard actors run. It waits briefly for leaders so that the first commands need not. Without a majority no
    /// leader is elected, and the node serves what it can.
    /// </summary>
    private async Task BecomeReadyAsync(NodeShards shards, string remoting, Task prepared)
    {
        long since = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(LeaderPoll);
        var availability = _health.Shards = new ShardAvailability(_node!, shards.Directory);
        var queues = Enumerable.Range(ShardId.Meta, shards.Directory.Shards + 1).Select(shards.Router.QueueOf);
        bool MayWait() => !_stopping && TimeProvider.System.GetElapsedTime(since) < _settings.WriteTimeout;
        while (MayWait() && !(availability.KnowsAllLeaders && queues.All(queue => queue.IsServed)))
            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        if (_stopping) return;
        _health.Buckets = new(() => new ClusterBuckets(_settings, _resp!, _health.PeerTls, _logs));
        _health.Sqlite?.Start(_node!, _logs);
        _resp!.Backend = new RespBackend(shards.Router, shards.Directory)
        {
            Links = _node!.Links, Archive = shards.Archive, Changes = new ChangeFeed(_node, new SlotClient(shards.Router)),
                Slots = new SlotManagerClient(_node),
        };
        _admission.TrySetResult();
        if (Directory.Exists(ClusterBuckets.FolderOf(_settings))) _ = _health.Buckets.Value; // starts the removal of deleted buckets
        // Commands are now forwarded to other nodes' replicas. This node is ready once its own are open.
        while (!_stopping && shards is HostedShards { Opening: > 0 and var opening })
        {
            _health.NotReadyBecause = $"opening {opening} of {shards.Directory.Shards} shards";
            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        }

        while (MayWait() && (LeaderlessShards(shards.Directory) > 0 || availability.LacksLinkToLeader))
            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        // Once this node is ready, others may stop and transfer their shards to it. A failed warm-up only costs latency.
        await prepared.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (prepared.Exception is { } failure)
            _log.LogWarning(failure.GetBaseException(), "warming up the leader code failed: the first writes to each shard will be slower");
        if (_stopping) return;
        if (availability.Problem() is { } problem)
            _log.LogWarning("started, but /health/ready answers 503: {Problem}. `cluster placement` lists unreachable nodes", problem);
        _health.NotReadyBecause = null;
        _ready.SetResult(_node.Contact.Self);
        await _output.WriteLineAsync($"ready name={_settings.NodeName} resp={RespAddress} http={HttpAddress} remoting={remoting}")
            .ConfigureAwait(false);
        await _output.FlushAsync().ConfigureAwait(false);
    }

    private static int LeaderlessShards(ShardDirectory directory)
    {
        int count = 0;
        for (int shard = 0; shard < directory.Shards; shard++)
            if (directory[shard].Leadership.Leader is null) count++;
        return count;
    }
}
