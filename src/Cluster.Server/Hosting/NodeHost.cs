using Akka.Actor;
using Cluster.Actors;
using Cluster.Actors.Archive;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Remoting;
using Cluster.Actors.Slots;
using Cluster.Platform;
using Cluster.Platform.Threading;
using Cluster.Server.Api;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Api.Metrics;
using Cluster.Server.Api.Overview;
using Cluster.Server.Backend;
using Cluster.Server.Buckets;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Keys;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Hosting.Network;
using Cluster.Server.Http;
using Cluster.Server.Http.Documents;
using Cluster.Server.PageLogHosting;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Config;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Sqlite;
using Cluster.Server.Users;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Host;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Time;
using ClusterConnections;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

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

    /// <summary>How long the ready line waits for a slow meta shard to confirm the users.</summary>
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LeaderPoll = TimeSpan.FromMilliseconds(5);

    private readonly NodeSettings _configuration;
    private readonly ClusterSettings _settings;
    private readonly TextWriter _output;
    private readonly ILoggerFactory _logs;
    private readonly ILogger _log;
    private readonly NodeHealth _health = new();
    private readonly LastingFailures _failures = new();
    private readonly LiveTopology _topology = new();
    private readonly NodeClocks _clocks;
    private readonly PeerClient _peers;
    private readonly TaskCompletionSource<string> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NodeEntry> _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _outdated = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _admission = new(TaskCreationOptions.RunContinuationsAsynchronously);
    /// <summary>The time source for all shard timers.</summary>
    private readonly TimeProvider _time = BootClock.Instance ?? TimeProvider.System;
    private readonly FeatureRange _levels = FeatureRange.OfThisProcess();
    private volatile IActorRef? _guardian;
    private NodeStorage? _storage;
    private RespServices? _resp;
    private NodeMemory? _memory;
    private NodeMeter? _meter;
    private ListenerFailureLog? _listenerFailures;
    private PageLogHost? _pageLogs;
    private ClusterDatabases? _sqlite;
    private Lazy<ClusterBuckets>? _buckets;
    private TestRestore? _testRestore;
    private NodeApi? _api;
    private ExpirySchedule? _bucketExpiry;
    private Timer? _recording;
    private SharedConfigService? _sharedConfig;
    private Listeners? _listeners;
    private ActorSystemRunner? _actors;
    private SecretFile? _secretFile;
    private NodeKeys? _keys;
    private WatchedFile? _aclFile;
    private NodeCertificate? _certificate;
    private CertificateIssuer? _issuer;
    private DiskProbe? _diskProbe;
    private SharedConfig? _founding;
    private NodeContext? _node;
    private ClockService? _clockKeeper;
    private Task _becomingReady = Task.CompletedTask;
    private volatile bool _stopping;
    private int _started;

    /// <param name="own">What the node's files say. The settings that its cluster stores override them.</param>
    /// <param name="logs">Disposed with the node.</param>
    /// <exception cref="SettingsException">The cluster's settings do not fit those of the node.</exception>
    public NodeHost(LoadedSettings own, TextWriter output, ILoggerFactory logs)
    {
        var stored = StoredTopology.In(own.Settings.DataDir);
        _configuration = new NodeSettings(own, stored is null ? null : SharedDocument.SettingsOf(stored));
        _settings = _configuration.InForce.Settings;
        _clocks = new NodeClocks(new HybridClock(_time, _settings.MaxClockSkew), Random.Shared.NextInt64(1, long.MaxValue))
        {
            TrustsOwnClock = _settings.TrustClock,
        };
        _peers = new PeerClient();
        _output = output;
        _logs = logs;
        _log = _logs.CreateLogger("node");
    }

    /// <summary>False for a node that is embedded in an application.</summary>
    public bool OwnsProcess { get; init; }

    /// <summary>In place of the configured seed nodes. The list may change.</summary>
    public IReadOnlyList<string>? Seeds { get; init; }

    /// <summary>Gives lines that follow the ready line.</summary>
    public Func<NodeEntry, IEnumerable<string>> Greeting { get; set; } = static _ => [];

    /// <inheritdoc cref="StoredKeys.FindArchiveKey"/>
    public Func<string?>? FindArchiveKey { get; set; }

    /// <summary>A cluster without an archive gets the one that this node's files name.</summary>
    public bool BringsArchive { get; set; }

    /// <summary>Its cluster has other settings, and it has served no client. A new host on its folder gets those (M46).</summary>
    public bool IsOutdated => _outdated.Task.IsCompleted;

    /// <summary>Null until the ActorSystem runs.</summary>
    public NodeContext? Context => _node;

    public ClusterSettings Settings => _settings;

    public NodeHealth Health => _health;

    public bool OffersHttps => _peers.Tls is not null;

    /// <summary>Completes with the node's addresses when it prints its ready line.</summary>
    public Task<NodeEntry> Ready => _ready.Task;

    /// <summary>Null until the shards run.</summary>
    public RespBackend? Backend => _resp?.Backend;

    /// <summary>For a node that is ready.</summary>
    internal HttpMessageHandler FeedHandler => new EmbeddedFeedHandler(_resp!.Node, _peers, StallRule.Of(_resp));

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
        foreach (string warning in _configuration.InForce.Warnings) _log.LogWarning("{Warning}", warning);
        _memory = NodeMemory.Start(_settings, OwnsProcess, _logs.CreateLogger("memory"));
        _storage = NodeStorage.Open(_settings, _logs);
        EventLoops.Count = _storage.Threads.EventLoops;
        var stored = RefuseUnfit(_storage);
        _topology.IsStandalone = stored?.IsStandalone ?? _settings.Identity == Identity.Standalone;
        if (_topology.IsStandalone != (_settings.Identity == Identity.Standalone))
            _log.LogInformation("cluster.identity has no effect, because CLUSTER IDENTITY has chosen the other one");
        _sqlite = new ClusterDatabases(_settings, databases => Monitored(databases));
        _health.AlarmSources.Enqueue(() => NodeAlarms.OfDatabases(_sqlite.Alarms, _settings.NodeName));
        _clockKeeper = new ClockService(_clocks, _storage, _failures, _logs.CreateLogger("clock"));
        _resp = new RespServices(
            _storage.State.NodeId, _settings.NodeName, Release.Version, _settings.Routing, _topology, new RespMetrics())
        {
            Sessions = new SessionIssuer(_clocks.Hybrid),
            Identity = _settings.Identity,
            DefaultPolicy = _settings.CommitPolicy,
            MaxStaleness = _settings.MaxStaleness,
            HasReadOnlySetting = _settings.Get(RespSection.ReadOnly),
            Access = new AccessControl(_settings.RespPassword.Hashes) { Secret = _settings.Secret },
            Settings = _configuration,
            Audit = new AuditLog(_logs.CreateLogger("audit")),
            Failures = _failures,
            Ports = Ports,
            KeyScope = _settings.KeyScope,
            DataLimit = _settings.DataLimit,
            RestartedAt = _storage.State.ClusterId is null ? null : Environment.TickCount64,
            Listener = () => (_settings.Resp.Host, _listeners?.RespPort ?? _settings.Resp.Port),
            WriteTimeout = _settings.WriteTimeout,
            TraceOneIn = _settings.Telemetry.TraceOneIn,
        };
        (_resp.Withdrawal, _resp.Roles) = (new(_resp, () => _health.Shards is { IsCutOff: true }), new(_resp));
        var probeInterval = _settings.Get(ReplicationSection.DiskCheckInterval);
        if (probeInterval > TimeSpan.Zero) _diskProbe = new DiskProbe(_storage.Folder, probeInterval);
        _health.DiskProblem = () => _topology.Current.Primary is { } leader && leader.Id != _resp.NodeId ? _diskProbe?.Problem : null;
        if (_settings.Authority is { IssuesOwn: true }) _issuer = new CertificateIssuer(_settings, _log, TimeProvider.System);
        if (_settings.Tls.AreGiven) _certificate = new NodeCertificate(_settings.Tls, _log);
        var machine = Monitored(new MachineMonitor(_storage, _memory, _clocks, _certificate, _topology)
        {
            Issuer = _issuer,
            Probe = _diskProbe,
        });
        _health.AlarmSources.Enqueue(() => machine.AlarmsOf(_settings.NodeName));
        _health.AlarmSources.Enqueue(() => NodeAlarms.OfLostWrites(_storage.LostWrites, _settings.NodeName));
        _health.SpareDiskBytes = () => _storage.Environment.Space?.SpareBytes ?? long.MaxValue;
        _pageLogs = new PageLogHost(_resp.Node, _peers);
        _buckets = new(() => Monitored(new ClusterBuckets(_settings, _pageLogs, _clocks.Hybrid.TimeOfDay, _logs)));
        _health.AlarmSources.Enqueue(() => NodeAlarms.OfBuckets(_buckets.IsValueCreated ? _buckets.Value.Alarms : [], _settings.NodeName));
        bool hasBuckets = Directory.Exists(ClusterBuckets.FolderOf(_settings));
        _health.Rebuilding = () =>
            _sqlite.Rebuilding ?? (hasBuckets && _buckets is not { IsValueCreated: true, Value.HasCaughtUp: true } ? "its buckets" : null);
        _bucketExpiry = new ExpirySchedule(_pageLogs, _buckets, _settings.Buckets.ExpiryInterval, _logs.CreateLogger("buckets"));
        var usersLog = _logs.CreateLogger("users");
        var userLines = new ChangedUserLines(
            _storage.Folder, FirstUsers.Parse(_settings.Get(RespSection.FirstUsers)), _resp.Access, _failures, usersLog);
        var follower = new ConfigFollower(_resp, usersLog);
        var copy = new SharedCopy(_resp.Access, _configuration, _failures, follower, usersLog);
        _sharedConfig = new SharedConfigService(_resp.Node, _resp.Access, _peers, copy, stored?.SharedConfig, userLines, usersLog)
        {
            Refuse = line => _refused.TrySetResult(line),
            RefusalOfUsers = () => OpenPort.RefusalIn(_node!.Topology!.Content, _settings, _resp.Access.OwnDefault),
            MayGoOn = HasNewestSettings,
            Amendment = () => BringsArchive ? _configuration.WithOwnArchive() : null,
        };
        _resp.Share = _sharedConfig.CommitAsync;
        _resp.ShareChangedLines = _sharedConfig.StoreChangedLinesAsync;
        _health.Hold = () => _resp.Access.IsBehind ? AccessControl.BehindText : null;
        _health.Settings = new SettingsWatch(
            _resp.Node, _resp.Access, new LiveSettings(_resp, _configuration), _peers, () => _node?.Topology?.Content)
        {
            Verdict = () => _health.Verdict,
        };
        _secretFile = KeyWiring.WatchSecret(_resp, _log);
        var storedKeys = new StoredKeys(_configuration, _resp.Access, () => _node?.Topology?.Content, _resp.Share)
        {
            FindArchiveKey = FindArchiveKey,
        };
        _keys = KeyWiring.Create(_resp, _peers, storedKeys, _secretFile, _issuer, _certificate, _logs.CreateLogger("keys"));
        _health.AdviceSources.Enqueue(_keys.Advice);
        _api = ApiWiring.Create(_resp, _health, _peers, _sqlite, _buckets, _sharedConfig, _pageLogs, _keys);
        (_api.WebConsole.Space, _api.WebConsole.Settings) = (_storage.Environment.Space, _settings);
        _recording = new Timer(_ => _api.WebConsole.Recorder.Tick(), null, NodeRecorder.Interval, NodeRecorder.Interval);
        if (_settings.AclFile.Length > 0) _aclFile = AclFileWatch.Start(_settings.AclFile, _resp.Access, follower.CloseRevoked, _log);
        if (stored is null)
            _founding = SharedDocument.Founding(
                StoredSettings.Of(_configuration.Own), FirstUsers.Of(_settings.Get(RespSection.FirstUsers), _resp.Access));
        HttpExposure.WarnOfPlainHttp(_settings, _log);
        _resp.Admission = _admission.Task;
        _actors = new ActorSystemRunner(_settings, _configuration.InForce.AkkaConfig, _certificate, _logs, Populate);
        _health.AlarmSources.Enqueue(() => NodeAlarms.OfFiles(
            [_aclFile?.Problem, _secretFile?.Problem, _certificate?.Problem, _actors.CertificateProblem], _settings.NodeName));
        var listening = Task.Run(() => Listeners.StartAsync(_settings, _resp, _api, _peers, _logs, _certificate, _memory));
        try
        {
            _actors.Open();
            _peers.Tls = _actors.Tls;
        }
        finally
        {
            _listeners = await listening.ConfigureAwait(false);
        }

        StartMeter();
        _actors.Start();
        if (_resp.Guard.Limits.ConnectionsMax is var clients && clients < _settings.ClientLimits.ConnectionsMax)
            _log.LogWarning("cluster.resp.max-clients is lowered to {Clients}: raise the limit of {Resource}", clients,
                clients == _resp.Guard.ConnectionCapacity ? "open files (ulimit -n)" : "memory");
    }

    /// <summary>The program has no listener without OTLP, and starts sooner without a meter.</summary>
    private void StartMeter()
    {
        if (OwnsProcess && _settings.Telemetry.OtlpEndpoint is null) return;
        if (!OwnsProcess && _settings.Telemetry is { OtlpEndpoint: not null } or { LogsJson: true })
            _log.LogWarning("otlp-endpoint and log-format have no effect in an embedded node: its application exports and logs");
        _listenerFailures = new ListenerFailureLog(_log);
        _meter = new NodeMeter(_settings.NodeName, _api!.Metrics.Write);
        _meter.Publish();
    }

    private PortsDocument? Ports() => _listeners is not { } open ? null : new(
        _node?.Topology?.Content.ClusterId ?? _resp!.NodeId, _settings.RespAnnounced.Port is > 0 and var port ? port : open.RespPort,
        _settings.RespTls, open.HttpPort, OffersHttps, _settings.HttpRequireTls);

    private T Monitored<T>(T part)
        where T : IMonitored
    {
        _health.Monitored.Enqueue(part);
        _meter?.Publish();
        return part;
    }

    /// <summary>Fails the start before any port is opened. Returns the stored topology, if any.</summary>
    private TopologyContent? RefuseUnfit(NodeStorage storage)
    {
        var state = storage.Bootstrap.Load();
        if (state.Refusal(storage.Folder, storage.State.ClusterId, _levels) is { } reason) throw new NodeRefusedException(reason);
        return state.Committed;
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

    private void LogThreads(ThreadPlan plan) => _log.LogInformation(
        "threads for {Cores} cores: event-loops {Loops}, sync {Sync}, merge {Merge}, hints {Hints}, disk-reads {Reads}, scripts {Scripts}",
        Environment.ProcessorCount, plan.EventLoops, plan.Sync, plan.Merge, plan.Hints, plan.DiskReads, plan.Scripts);

    void INodeHost.Started(TopologyContent topology)
    {
        _topology.Attach(_node!);
        _memory!.LogPlan();
        _log.LogInformation(
            "in cluster {Cluster}: nodes {Nodes}, shards {Shards}, topology {Epoch}", topology.ClusterId, topology.Nodes.Length,
            topology.Map.Serving.Length, topology.Epoch);
        if (Interlocked.Exchange(ref _started, 1) == 1) return; // only the ActorSystem was replaced
        LogThreads(((HostedShards)_node!.Shards!).Threads);
        _sharedConfig!.Attach(_node!, topology);
        var prepared = topology.Nodes.Length == 1
            ? Task.CompletedTask // it leads at once
            : WorkerPool.Shared.RunAsync(FirstLeadership.Prepare);
        _becomingReady = BecomeReadyAsync(_node!.Shards!, Dials.HostAndPort(_node.Contact.Self.Remote), prepared);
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
            Links = _peers.Links,
            Contact = new DiscoverySettings
            {
                Self = new NodeEntry(
                    state.NodeId, _settings.NodeName, address.ToString(), RespAddress, AnnouncedHttpAddress, _settings.Region),
                DataFolder = _storage.Folder,
                ProcessId = Random.Shared.NextInt64(1, long.MaxValue),
                StartedAt = _clocks.Hybrid.Next(),
                Seeds = Seeds ?? _settings.SeedNodes,
                Expect = _settings.BootstrapExpect,
                Shards = _settings.Shards,
                Replicas = _settings.Replicas,
                ReadDatabases = _settings.ReadDatabases,
                Founding = _founding,
                DifferencesTo = other => SharedDocument.Read(_founding).DifferencesTo(SharedDocument.Read(other)),
                Levels = _levels,
                // A closed port is dialled five times a second. A dial to a machine that was off must time out first.
                DialWait = TimeSpan.FromSeconds(_settings.Remoting.Port == 0 ? 0 : SettingsRules.IsLoopback(address.Host!) ? 1 : 5),
            },
            BootstrapStore = _storage.Bootstrap,
            Clocks = _clocks,
            Time = _time,
            Host = this,
            Membership = new MembershipSettings
            {
                DownAfter = _settings.DownAfter,
                LinkHeartbeat = _settings.ElectionTimeout / 3,
                ReplaceAfter = _settings.ReplaceAfter,
                KeepRetired = _settings.Get(ReplicationSection.KeepRetiredShards),
                MovesPerNode = _settings.MovesPerNode,
                IsStandalone = _settings.Identity == Identity.Standalone,
                GathersLeaders = _settings.BalanceLeadersAfter > TimeSpan.Zero,
                AdminTimeout = _settings.WriteTimeout,
            },
            Secrets = _settings.Secret,
            OpenShards = OpenShards,
            SpareDiskBytes = _health.SpareDiskBytes,
            Failures = _failures,
            HasNewestSettings = () => !_resp!.Access.IsBehind,
            IsDiskUnfit = () => _diskProbe?.Problem is not null,
            EditSharedConfig = SharedDocument.Edit,
        };
    }

    /// <summary>Runs off the dispatchers. Each shard's recovery starts with its actor.</summary>
    private HostedShards OpenShards(TopologyContent topology)
    {
        // A node that joins ends here, before any shard depends on it.
        if (_storage!.State.ClusterId is null && OpenPort.RefusalIn(topology, _settings, _resp!.Access.OwnDefault) is { } refusal)
        {
            _refused.TrySetResult(refusal);
            throw new OperationCanceledException("the cluster needs no password");
        }

        if (_storage.State.ClusterId is null && !_configuration.Fit(SharedDocument.SettingsOf(topology)))
        {
            _outdated.SetResult();
            throw new OperationCanceledException("the cluster has other settings");
        }

        _storage.BelongTo(topology.ClusterId);
        if (_settings.NamesShards && _settings.Shards != topology.FirstShardCount && _settings.Shards != topology.Map.Serving.Length)
            _log.LogWarning("cluster.shards = {Wanted} has no effect: this cluster was formed with {Shards}. "
                + "`cluster reshard` changes the count", _settings.Shards, topology.FirstShardCount);
        if (topology.ReaderOf(_storage.State.NodeId)?.Databases is var databases && databases != _settings.ReadDatabases)
            _log.LogWarning("cluster.role and reader-databases have no effect: this node has joined, and is a {Role}. "
                + "`cluster role` changes that",
                databases is { } some ? $"reader of databases {Reader.TextOf(some) ?? "0 to 15"}" : "voter");
        var shards = new HostedShards(_storage, _settings, topology.Lineage, topology.FirstShardCount, _clocks, _time)
        {
            HasSuccessor = () => !_stopping,
            IsMoveForced = () => _node!.Topology?.Content.Layout is { IsForced: true, Map.IsMoving: true },
            ReportedEpoch = _node!.Members.EpochOf,
        };
        if (_settings.Archive is { } archive)
        {
            var root = ArchiveHosting.RootOf(archive, topology.Lineage);
            _api!.Restore = new RestoreEndpoint(archive, root);
            _api.WebConsole.History = new KeyHistory(new LocalPort(_resp!), _settings.NodeName, new OwnArchive(archive, root, _storage));
            _testRestore = TestRestore.Start(
                archive, root, shards.Archive!, _storage.Folder, () => _node!.LeadsMeta, _logs.CreateLogger("test-restore"));
            if (_testRestore is not null) Monitored(_testRestore);
        }

        shards.Adopt(topology.Map);
        shards.Router.MapChanged += _pageLogs!.Watch.FollowMoves;
        shards.Router.VotersOf = shard => (_node.Topology?.Content ?? topology).Placements is var all && shard < all.Length
            ? all[shard].Length
            : 0;
        _node.Replicas.IsRebuilding = () => _health.Rebuilding() is not null;
        _clockKeeper!.Attach(shards.WakeAll);
        _api!.WebConsole.Shards = shards;
        return shards;
    }

    /// <summary>The cluster may have changed them while this node was away (M46).</summary>
    private bool HasNewestSettings()
    {
        try
        {
            if (_configuration.Fit(SharedDocument.SettingsOf(_node!.Topology!.Content))) return true;
        }
        catch (SettingsException e)
        {
            _log.LogError("going on with earlier settings, because the cluster's do not fit this node: {Cause}", e.Message);
            return true;
        }

        _outdated.TrySetResult();
        return false;
    }

    /// <summary>Runs until it is asked to stop or <see cref="IsOutdated"/>, and returns the exit code.</summary>
    /// <exception cref="NodeRefusedException">The cluster or the node's own data conflicts with its configuration.</exception>
    public async Task<int> RunAsync(Task stopAsked)
    {
        var first = await Task.WhenAny(stopAsked, _refused.Task, _outdated.Task).ConfigureAwait(false);
        if (first == _refused.Task) throw new NodeRefusedException(await _refused.Task.ConfigureAwait(false));
        _log.LogInformation("{Text}", IsOutdated ? "starting again, with the settings of the cluster" : "stopping");
        return ExitCode.Ok;
    }

    /// <summary>
    /// Shuts down in order: stop accepting clients, transfer leaderships while serving existing clients, close connections between replies,
    /// archive the present time, leave the cluster, close the shards, unlock the folder.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _stopping = true;
        _admission.TrySetResult();
        _recording?.Dispose();
        _secretFile?.Dispose();
        _aclFile?.Dispose();
        _issuer?.Dispose();
        _certificate?.Dispose();
        _health.NotReadyBecause = "stopping";
        _node?.Replicas.IsStopping = true;
        _listeners?.StopAcceptingClients();
        if (_pageLogs is not null) await _pageLogs.BeginStopAsync().ConfigureAwait(false);
        if (_sqlite is { } sqlite) await sqlite.DisposeAsync().ConfigureAwait(false);
        await TransferLeadershipsAsync().ConfigureAwait(false);
        if (_resp?.Roles is { } roles) await roles.HandOverAsync().ConfigureAwait(false);
        if (_listeners is not null) await _listeners.DisposeAsync().ConfigureAwait(false);
        if (_bucketExpiry is not null) await _bucketExpiry.DisposeAsync().ConfigureAwait(false);
        if (_buckets is { IsValueCreated: true } buckets) await buckets.Value.DisposeAsync().ConfigureAwait(false);
        _pageLogs?.Dispose();
        if (_node is not null) await LastRecords.ArchiveAsync(_node).ConfigureAwait(false);
        if (_actors is not null) await _actors.StopAsync(LeaveTimeout).ConfigureAwait(false);
        await _becomingReady.ConfigureAwait(false);
        if (_sharedConfig is not null) await _sharedConfig.DisposeAsync().ConfigureAwait(false);
        if (_keys is not null) await _keys.DisposeAsync().ConfigureAwait(false);
        if (_testRestore is { } test) await test.DisposeAsync().ConfigureAwait(false);
        if (!OwnsProcess) _meter?.Dispose(); // The program exports once more after this.
        _listenerFailures?.Dispose();
        _node?.Shards?.Dispose();
        if (_clockKeeper is not null) await _clockKeeper.DisposeAsync().ConfigureAwait(false);
        _diskProbe?.Dispose();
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
        _health.Survey = new HealthSurvey(_node!, shards, _settings.CommitPolicy) { Loading = _health.Hold };
        var queues = shards.Directory.Map.Serving.Prepend(ShardId.Meta).Select(shards.Router.QueueOf);
        bool MayWait() => !_stopping && TimeProvider.System.GetElapsedTime(since) < _settings.WriteTimeout;
        while (MayWait() && !(availability.KnowsAllLeaders && queues.All(queue => queue.IsServed)))
            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        // The services read the topology, whose actor may start after the shards have elected their leaders.
        while (!_stopping && _node!.Topology is null) await timer.WaitForNextTickAsync().ConfigureAwait(false);
        if (_stopping) return;
        _sqlite?.Start(_node!, _pageLogs!, _peers, _logs);
        _sharedConfig!.Refresh();
        _resp!.Backend = new RespBackend(shards.Router, shards.Directory)
        {
            Links = _node!.Links, Archive = shards.Archive, Changes = new ChangeFeed(_node, new SlotClient(shards.Router)),
                Slots = new SlotManagerClient(_node),
        };
        _sharedConfig.Start();
        _keys!.Start(() => _node.LeadsMeta);
        while (MayWait() && _resp.Access.IsBehind) await timer.WaitForNextTickAsync().ConfigureAwait(false);
        _admission.TrySetResult();
        _meter?.Publish();
        if (Directory.Exists(ClusterBuckets.FolderOf(_settings))) _ = _buckets!.Value; // starts the review of the copies
        // Commands are now forwarded to other nodes' replicas. This node is ready once its own are open.
        while (!_stopping && shards is HostedShards { Opening: > 0 and var opening })
        {
            _health.NotReadyBecause = $"opening {opening} of {shards.Directory.Map.Running.Length} shards";
            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        }

        while (MayWait() && (LeaderlessShards(shards.Directory) > 0 || availability.LacksLinkToLeader))
            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        while (!_stopping && TimeProvider.System.GetElapsedTime(since) < ConfirmationTimeout && _health.IsHoldEnding)
            await Task.Delay(10 * LeaderPoll).ConfigureAwait(false);
        // Once this node is ready, others may stop and transfer their shards to it. A failed warm-up only costs latency.
        await prepared.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (prepared.Exception is { } failure)
            _log.LogWarning(failure.GetBaseException(), "warming up the leader code failed: the first writes to each shard will be slower");
        if (_stopping) return;
        if ((availability.Problem() ?? _health.Hold()) is { } problem)
            _log.LogWarning("started, but /health/ready answers 503: {Problem}. `cluster placement` lists unreachable nodes", problem);
        _health.NotReadyBecause = null;
        string console = $"{(OffersHttps ? "https" : "http")}://{HostAndPort.InUrl(AnnouncedHttpAddress)}/";
        _log.LogInformation("the console is at {Url}", console);
        _ready.SetResult(_node.Contact.Self);
        await _output.WriteLineAsync($"ready name={_settings.NodeName} resp={RespAddress} http={HttpAddress} remoting={remoting}")
            .ConfigureAwait(false);
        foreach (string line in Greeting(_node.Contact.Self)) await _output.WriteLineAsync(line).ConfigureAwait(false);
        await _output.FlushAsync().ConfigureAwait(false);
        await _health.Settings!.LogAsync(_log).ConfigureAwait(false);
    }

    private static int LeaderlessShards(ShardDirectory directory) => directory.Serving.Count(static cell => cell.Leadership.Leader is null);
}
