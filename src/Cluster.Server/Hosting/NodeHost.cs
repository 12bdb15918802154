using Akka.Actor;
using Cluster.Actors;
using Cluster.Actors.Remoting;
using Cluster.Actors.Slots;
using Cluster.Platform.Threading;
using Cluster.Server.Api;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Verbs;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Keys;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Hosting.Network;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Config;
using Cluster.Server.Redis.Steering;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Host;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using ClusterConnections;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>
/// A node's lifecycle: data folder → listeners (clients wait) → ActorSystem → topology and shards → ready. Shutdown reverses it. Storage
/// and listeners last as long as the process. The ActorSystem may be replaced.
/// </summary>
internal sealed class NodeHost : INodeHost, IAsyncDisposable
{
    private readonly NodeSettings _configuration;
    private readonly ClusterSettings _settings;
    private readonly TextWriter _output;
    private readonly ILoggerFactory _logs;
    private readonly ILogger _log;
    private readonly NodeHealth _health = new();
    private readonly LiveTopology _topology = new();
    private readonly PeerClient _peers = new();
    private readonly NodeSignals _signals = new();
    private readonly OwnAddresses _addresses;
    private readonly NodeTelemetry _telemetry;

    // The start creates these parts in this order. After a failed start, the later ones are null.
    private NodeMachine? _machine;
    private RespServices? _resp;
    private HostedPageLogs? _pageLogs;
    private HostedControl? _control;
    private NodeApi? _api;
    private HostedActors? _actors;
    private TestRestore? _testRestore;
    private Task _becomingReady = Task.CompletedTask;
    private int _started;

    /// <param name="own">What the node's files say. The settings that its cluster stores override them.</param>
    /// <param name="logs">Disposed with the node.</param>
    /// <exception cref="SettingsException">The cluster's settings do not fit those of the node.</exception>
    public NodeHost(LoadedSettings own, TextWriter output, ILoggerFactory logs)
    {
        var stored = StoredTopology.In(own.Settings.DataDir);
        _configuration = new NodeSettings(own, stored is null ? null : SharedDocument.SettingsOf(stored));
        _settings = _configuration.InForce.Settings;
        _output = output;
        _logs = logs;
        _log = _logs.CreateLogger("node");
        _addresses = new OwnAddresses(_settings);
        _telemetry = new NodeTelemetry(_health, _log);
    }

    /// <summary>False for a node that is embedded in an application.</summary>
    public bool OwnsProcess { get; init; }

    /// <summary>In place of the configured seed nodes. The list may change.</summary>
    public IReadOnlyList<string>? Seeds { get; init; }

    /// <summary>Gives lines that follow the ready line.</summary>
    public Func<NodeEntry, IEnumerable<string>> Greeting { get; set; } = static _ => [];

    /// <inheritdoc cref="StoredKeys.FindArchiveKey"/>
    public Func<string?>? FindArchiveKey { get; set; }

    /// <summary>Verbs on this machine reach the node through a <see cref="NodeSocket"/>.</summary>
    public bool HasSocket { get; set; }

    /// <summary>Null for an embedded node.</summary>
    public StartVerb? StartVerb { get; set; }

    /// <summary>How long a request that changes nothing may keep the archive from the others.</summary>
    public TimeSpan ArchiveTurnMax { get; init; } = TimeSpan.FromMinutes(5);

    /// <inheritdoc cref="OwnAddresses.Bound"/>
    public (string Host, int Port) BoundResp => _addresses.Bound();

    /// <summary>A cluster without an archive gets the one that this node's files name.</summary>
    public bool BringsArchive { get; set; }

    /// <summary>The node has made its own secret, as the first one of --listen.</summary>
    public bool HasMadeSecrets { get; init; }

    /// <summary>Its cluster has other settings, and it has served no client. A new host on its folder gets those (M46).</summary>
    public bool IsOutdated => _signals.Outdated.Task.IsCompleted;

    /// <summary>Null until the ActorSystem runs.</summary>
    public NodeContext? Context => _actors?.Context;

    public ClusterSettings Settings => _settings;

    public NodeHealth Health => _health;

    public bool OffersHttps => _peers.Tls is not null;

    /// <summary>Completes with the node's addresses when its start has ended, even if it still waits for other nodes.</summary>
    public Task<NodeEntry> Ready => _signals.Ready.Task;

    /// <summary>Null until the shards run.</summary>
    public RespBackend? Backend => _resp?.Backend;

    /// <summary>For a node that is ready.</summary>
    internal HttpMessageHandler FeedHandler => new EmbeddedFeedHandler(_resp!.Node, _peers, StallRule.Of(_resp), _api!.Sources);

    /// <exception cref="SettingsException">The node cannot start as configured.</exception>
    public async Task StartAsync()
    {
        foreach (string warning in _configuration.InForce.Warnings) _log.LogWarning("{Warning}", warning);
        _machine = new NodeMachine(_settings, OwnsProcess, _logs);

        // An unfit folder ends the start here, before any port is opened.
        var stored = _machine.LoadTopology();
        _topology.IsStandalone = stored?.IsStandalone ?? _settings.Identity == Identity.Standalone;
        if (_topology.IsStandalone != (_settings.Identity == Identity.Standalone))
            _log.LogInformation("cluster.identity has no effect, because CLUSTER IDENTITY has chosen the other one");

        _resp = CreateRespServices(_machine);
        _telemetry.Add(_machine.Watch(_health, _topology, _resp.Failures, hasData: stored is not null, _log));

        _pageLogs = new HostedPageLogs(_settings, _resp.Node, _peers, _machine.Clocks, _telemetry, _logs);
        _health.AlarmSources.Enqueue(() => _pageLogs.AlarmsOf(_settings.NodeName));
        _health.Rebuilding = _pageLogs.Rebuilding;

        _control = new HostedControl(
            _resp, _peers, _signals, _machine.Storage.Folder, stored?.SharedConfig, CurrentTopology,
            amendment: () => BringsArchive ? _configuration.WithOwnArchive() : null, _logs);
        _health.Hold = () => _resp.Access.IsBehind ? AccessControl.BehindText : null;
        _health.Settings = new SettingsWatch(_resp.Node, _resp.Access, new LiveSettings(_resp, _configuration), _peers, CurrentTopology)
        {
            Verdict = () => _health.Verdict,
        };
        var keys = _control.OpenKeys(_resp.Node, _peers, _machine, FindArchiveKey, _logs.CreateLogger("keys"));
        _health.AdviceSources.Enqueue(keys.Advice);
        _control.LoadAclFile();
        var founding = stored is null ? _control.Founding() : null;

        _api = ApiWiring.Create(_resp, _health, _peers, _pageLogs.Sqlite, _pageLogs.Buckets, _control.Config, _pageLogs.Host, keys);
        _api.WebConsole.Space = _machine.Storage.Environment.Space;
        _api.WebConsole.Settings = _settings;
        _api.WebConsole.StartVerb = StartVerb;
        _telemetry.StartRecording(_api.WebConsole.Recorder);
        HttpExposure.WarnOfPlainHttp(_settings, _log);

        _actors = new HostedActors(_configuration.InForce, _machine.Certificate, _logs, address => CreateContext(address, founding));
        _health.AlarmSources.Enqueue(() => NodeAlarms.OfFiles(
            [.. _control.FileProblems, _machine.Certificate?.Problem, _actors.Runner.CertificateProblem], _settings.NodeName));
        await OpenPortsAsync(_machine, _actors.Runner).ConfigureAwait(false);
        _telemetry.StartMeter(_settings, _api.Metrics, OwnsProcess);
        _actors.Runner.Start();
        WarnOfLoweredClientLimit(_resp.Guard);
    }

    /// <summary>Runs until it is asked to stop or <see cref="IsOutdated"/>, and returns the exit code.</summary>
    /// <exception cref="NodeRefusedException">The cluster or the node's own data conflicts with its configuration.</exception>
    public async Task<int> RunAsync(Task stopAsked)
    {
        var refused = _signals.Refused.Task;
        var first = await Task.WhenAny(stopAsked, refused, _signals.Outdated.Task).ConfigureAwait(false);
        if (first == refused) throw new NodeRefusedException(await refused.ConfigureAwait(false));
        _log.LogInformation("{Text}", IsOutdated ? "starting again, with the settings of the cluster" : "stopping");
        return ExitCode.Ok;
    }

    /// <summary>
    /// Shuts down in order: stop accepting clients, transfer leaderships while serving existing clients, close connections between replies,
    /// archive the present time, leave the cluster, close the shards, unlock the folder.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _signals.BeginStop();
        _telemetry.StopRecording();
        _control?.BeginStop();
        _machine?.BeginStop();
        _health.NotReadyBecause = "stopping";
        Context?.Replicas.IsStopping = true;
        _addresses.Listeners?.StopAcceptingClients();

        // Other nodes take over while this one still serves its clients.
        if (_pageLogs is not null) await _pageLogs.BeginStopAsync().ConfigureAwait(false);
        if (_actors is not null) await _actors.TransferLeadershipsAsync(_log).ConfigureAwait(false);
        if (_resp?.Roles is { } roles) await roles.HandOverAsync().ConfigureAwait(false);

        _api?.WebConsole.Confirmed.EndAll();
        if (_addresses.Listeners is { } listeners) await listeners.DisposeAsync().ConfigureAwait(false);
        if (_pageLogs is not null) await _pageLogs.DisposeAsync().ConfigureAwait(false);
        if (_actors is not null) await _actors.StopAsync().ConfigureAwait(false);

        // The last step of the start may still start parts, so they are stopped after it.
        await _becomingReady.ConfigureAwait(false);
        if (_control is not null) await _control.DisposeAsync().ConfigureAwait(false);
        if (_testRestore is { } test) await test.DisposeAsync().ConfigureAwait(false);
        _telemetry.StopMeter();
        Context?.Shards?.Dispose();
        if (_machine is not null) await _machine.DisposeAsync().ConfigureAwait(false);
        _logs.Dispose();
    }

    void INodeHost.Refused(string line) => _signals.Refuse(line);

    void INodeHost.Waiting(string text)
    {
        if (text.Length == 0) return;
        _log.LogInformation("{Text}", text);
        if (_resp!.Backend is not null) return;
        _health.NotReadyBecause = text;
        _resp.Loading = "LOADING " + text;
        _signals.Admission.TrySetResult();
    }

    void INodeHost.Started(TopologyContent topology)
    {
        var node = Context!;
        _topology.Attach(node);
        _machine!.Memory.LogPlan();
        _log.LogInformation(
            "in cluster {Cluster}: nodes {Nodes}, shards {Shards}, topology {Epoch}", topology.ClusterId, topology.Nodes.Length,
            topology.Map.Serving.Length, topology.Epoch);
        if (Interlocked.Exchange(ref _started, 1) == 1) return; // only the ActorSystem was replaced
        LogThreads(((HostedShards)node.Shards!).Threads);
        _control!.Config.Attach(node, topology);
        var prepared = topology.Nodes.Length == 1
            ? Task.CompletedTask // it leads at once
            : WorkerPool.Shared.RunAsync(FirstLeadership.Prepare);
        _becomingReady = BecomeReadyAsync(node, prepared);
    }

    void INodeHost.RebuildNeeded(string reason) => _actors!.Runner.Rebuild(reason);

    private TopologyContent? CurrentTopology() => Context?.Topology?.Content;

    private RespServices CreateRespServices(NodeMachine machine)
    {
        var state = machine.Storage.State;
        var options = new RespOptions
        {
            Routing = _settings.Routing,
            Identity = _settings.Identity,
            DefaultPolicy = _settings.CommitPolicy,
            MaxStaleness = _settings.MaxStaleness,
            ReadOnly = _settings.Get(RespSection.ReadOnly),
            KeyScope = _settings.KeyScope,
            WriteTimeout = _settings.WriteTimeout,
            TraceOneIn = _settings.Telemetry.TraceOneIn,
            RestartedAt = state.ClusterId is null ? null : Environment.TickCount64,
            Listener = _addresses.Bound,
            Ports = () => _addresses.Document(CurrentTopology()?.ClusterId ?? state.NodeId, OffersHttps),
        };
        var resp = new RespServices(state.NodeId, _settings.NodeName, _topology, options)
        {
            Config = new RespConfig { Settings = _configuration, DataLimit = _settings.DataLimit },
            Access = new AccessControl(_settings.RespPassword.Hashes) { Secret = _settings.Secret },
            Audit = new AuditLog(_logs.CreateLogger("audit")),
            Admission = _signals.Admission.Task,
        };
        resp.Sessions.Issuer = new SessionIssuer(machine.Clocks.Hybrid);
        resp.Withdrawal = new Withdrawal(resp, () => _health.Shards is { IsCutOff: true });
        resp.Roles = new ClientRoles(resp);
        return resp;
    }

    /// <summary>The listeners and remoting open side by side. If remoting fails, the listeners are still kept, to be closed.</summary>
    private async Task OpenPortsAsync(NodeMachine machine, ActorSystemRunner actors)
    {
        var listening = Task.Run(() =>
            Listeners.StartAsync(_settings, _resp!, _api!, _peers, _logs, machine.Certificate, machine.Memory, HasSocket));
        try
        {
            actors.Open();
            _peers.Tls = actors.Tls;
        }
        finally
        {
            _addresses.Listeners = await listening.ConfigureAwait(false);
        }
    }

    /// <param name="founding">Null if the data folder has a topology.</param>
    private NodeContext CreateContext(Address address, SharedConfig? founding)
    {
        var machine = _machine!;
        return new NodeContext
        {
            Links = _peers.Links,
            Contact = new DiscoverySettings
            {
                Self = new NodeEntry(
                    machine.Storage.State.NodeId, _settings.NodeName, address.ToString(), _addresses.Resp, _addresses.AnnouncedHttp,
                    _settings.Region),
                DataFolder = machine.Storage.Folder,
                ProcessId = Random.Shared.NextInt64(1, long.MaxValue),
                StartedAt = machine.Clocks.Hybrid.Next(),
                Seeds = Seeds ?? _settings.SeedNodes,
                Expect = _settings.BootstrapExpect,
                Shards = _settings.Shards,
                Replicas = _settings.Replicas,
                ReadDatabases = _settings.ReadDatabases,
                Founding = founding,
                DifferencesTo = other => SharedDocument.Read(founding).DifferencesTo(SharedDocument.Read(other)),
                Levels = machine.Levels,
                // A closed port is dialled five times a second. A dial to a machine that was off must time out first.
                DialWait = TimeSpan.FromSeconds(_settings.Remoting.Port == 0 ? 0 : SettingsRules.IsLoopback(address.Host!) ? 1 : 5),
            },
            BootstrapStore = machine.Storage.Bootstrap,
            Clocks = machine.Clocks,
            Time = machine.Time,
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
            Failures = _resp!.Failures,
            HasNewestSettings = () => !_resp.Access.IsBehind,
            HoldsArchivedLog = () => _control!.Keys!.Stored.Recorded?.Move is { HoldsLog: true },
            DialledWithOtherSecrets = host =>
            {
                if (HasMadeSecrets && Context is { } node && SecondCluster.RefusalOf(node, host) is { } line) _signals.Refuse(line);
            },
            IsDiskUnfit = () => machine.DiskProblem is not null,
            EditSharedConfig = SharedDocument.Edit,
        };
    }

    /// <summary>Runs off the dispatchers. Each shard's recovery starts with its actor.</summary>
    private HostedShards OpenShards(TopologyContent topology)
    {
        var node = Context!;
        var storage = _machine!.Storage;
        if (storage.State.ClusterId is null) _control!.CheckJoin(topology);
        storage.BelongTo(topology.ClusterId);
        WarnOfIgnoredFoundingSettings(topology, storage.State.NodeId);
        var shards = new HostedShards(storage, _settings, topology.Lineage, topology.FirstShardCount, _machine.Clocks, _machine.Time)
        {
            HasSuccessor = () => !_signals.IsStopping,
            IsMoveForced = () => node.Topology?.Content.Layout is { IsForced: true, Map.IsMoving: true },
            Allows = feature => node.Topology?.Content.Features.Allows(feature) == true,
            ReportedEpoch = node.Members.EpochOf,
        };
        if (_settings.Archive is { } archive)
        {
            var root = ArchiveHosting.RootOf(archive, topology.Lineage);
            _api!.Restore = new RestoreEndpoint(archive, root);
            _api.WebConsole.OwnArchive = new OwnArchive(archive, _settings.Get(ArchiveSection.Url), root, storage, ArchiveTurnMax);
            _testRestore = TestRestore.Start(
                archive, root, shards.Archive!, storage.Folder, () => node.LeadsMeta, _logs.CreateLogger("test-restore"));
            if (_testRestore is not null) _telemetry.Add(_testRestore);
        }

        shards.Adopt(topology.Map);
        shards.Router.MapChanged += _pageLogs!.Host.Watch.FollowMoves;
        shards.Router.VotersOf = shard =>
        {
            var placements = (node.Topology?.Content ?? topology).Placements;
            return shard < placements.Length ? placements[shard].Length : 0;
        };
        node.Replicas.IsRebuilding = () => _health.Rebuilding() is not null;
        _machine.AttachShards(shards.WakeAll);
        _api!.WebConsole.Shards = shards;
        return shards;
    }

    /// <summary>Admits clients once the shard actors run, and reports the node as ready once its own replicas are open.</summary>
    /// <param name="prepared">The warm-up of the leader's code.</param>
    private async Task BecomeReadyAsync(NodeContext node, Task prepared)
    {
        var shards = node.Shards!;
        using var waits = new ReadinessWaits(node, _health, _signals, _settings.WriteTimeout);
        _health.Shards = new ShardAvailability(node, shards.Directory);
        _health.Survey = new HealthSurvey(node, shards, _settings.CommitPolicy) { Loading = _health.Hold };
        await waits.ForShardActorsAsync().ConfigureAwait(false);
        if (_signals.IsStopping) return;

        _pageLogs!.Sqlite.Start(node, _pageLogs.Host, _peers, _logs);
        _control!.Config.Refresh();
        _resp!.Backend = new RespBackend(shards.Router, shards.Directory)
        {
            Links = node.Links,
            Archive = shards.Archive,
            Changes = new ChangeFeed(node, new SlotClient(shards.Router)),
            Slots = new SlotManagerClient(node),
        };
        _control.Start(node);
        await waits.ForUsersAsync(_resp.Access).ConfigureAwait(false);
        _signals.Admission.TrySetResult();
        _telemetry.Publish();
        _pageLogs.OpenStoredBuckets();
        await waits.ForOwnReplicasAsync().ConfigureAwait(false);

        // Once this node is ready, others may stop and transfer their shards to it. A failed warm-up only costs latency.
        await prepared.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (prepared.Exception is { } failure)
            _log.LogWarning(failure.GetBaseException(), "warming up the leader code failed: the first writes to each shard will be slower");
        if (!_signals.IsStopping) await ReportStartAsync(node.Contact.Self, waits).ConfigureAwait(false);
    }

    /// <summary>The line `ready` promises that requests work. A node that cannot promise that yet prints `started` first.</summary>
    private async Task ReportStartAsync(NodeEntry self, ReadinessWaits waits)
    {
        string? problem = _health.NotReadyAfterStart;
        if (problem is not null)
            _log.LogWarning("started, but /health/ready answers 503: {Problem}. `cluster placement` lists unreachable nodes", problem);
        _health.NotReadyBecause = null;
        string console = $"{(OffersHttps ? "https" : "http")}://{HostAndPort.InUrl(_addresses.AnnouncedHttp)}/";
        _log.LogInformation("the console is at {Url}", console);
        _signals.Ready.SetResult(self);
        string addresses = $"name={_settings.NodeName} resp={_addresses.Resp} http={_addresses.Http} "
            + $"remoting={Dials.HostAndPort(self.Remote)}";
        await _output.WriteLineAsync($"{(problem is null ? "ready" : "started")} {addresses}").ConfigureAwait(false);
        foreach (string line in Greeting(self)) await _output.WriteLineAsync(line).ConfigureAwait(false);
        await _output.FlushAsync().ConfigureAwait(false);
        await _health.Settings!.LogAsync(_log).ConfigureAwait(false);
        if (problem is null || !await waits.ForReadinessAsync().ConfigureAwait(false)) return;
        await _output.WriteLineAsync($"ready {addresses}").ConfigureAwait(false);
        await _output.FlushAsync().ConfigureAwait(false);
    }

    private void WarnOfLoweredClientLimit(ClientGuard guard)
    {
        int clients = guard.Limits.ConnectionsMax;
        if (clients >= _settings.ClientLimits.ConnectionsMax) return;
        _log.LogWarning("cluster.resp.max-clients is lowered to {Clients}: raise the limit of {Resource}", clients,
            clients == guard.ConnectionCapacity ? "open files (ulimit -n)" : "memory");
    }

    private void WarnOfIgnoredFoundingSettings(TopologyContent topology, Guid self)
    {
        if (_settings.NamesShards && _settings.Shards != topology.FirstShardCount && _settings.Shards != topology.Map.Serving.Length)
            _log.LogWarning("cluster.shards = {Wanted} has no effect: this cluster was formed with {Shards}. "
                + "`cluster reshard` changes the count", _settings.Shards, topology.FirstShardCount);
        if (topology.ReaderOf(self)?.Databases is var databases && databases != _settings.ReadDatabases)
            _log.LogWarning("cluster.role and reader-databases have no effect: this node has joined, and is a {Role}. "
                + "`cluster role` changes that",
                databases is { } some ? $"reader of databases {Reader.TextOf(some) ?? "0 to 15"}" : "voter");
    }

    private void LogThreads(ThreadPlan plan) => _log.LogInformation(
        "threads for {Cores} cores: event-loops {Loops}, sync {Sync}, merge {Merge}, hints {Hints}, disk-reads {Reads}, scripts {Scripts}",
        Environment.ProcessorCount, plan.EventLoops, plan.Sync, plan.Merge, plan.Hints, plan.DiskReads, plan.Scripts);
}
