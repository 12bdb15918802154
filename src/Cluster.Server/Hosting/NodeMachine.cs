using Cluster.Actors.Dispatch;
using Cluster.Platform;
using Cluster.Platform.Threading;
using Cluster.Server.Control.Health;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Shards.Clocks;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Storage.Time;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>What a node takes from its machine: memory, the data folder, the clock and the certificate.</summary>
internal sealed class NodeMachine : IAsyncDisposable
{
    private readonly ClusterSettings _settings;
    private readonly ILoggerFactory _logs;
    private ClockService? _clockService;
    private DiskProbe? _diskProbe;

    /// <summary>Locks the data folder.</summary>
    public NodeMachine(ClusterSettings settings, bool ownsProcess, ILoggerFactory logs)
    {
        _settings = settings;
        _logs = logs;
        Clocks = new NodeClocks(new HybridClock(Time, settings.MaxClockSkew), Random.Shared.NextInt64(1, long.MaxValue))
        {
            TrustsOwnClock = settings.TrustClock,
        };
        Memory = NodeMemory.Start(settings, ownsProcess, logs.CreateLogger("memory"));
        Storage = NodeStorage.Open(settings, logs);
        EventLoops.Count = Storage.Threads.EventLoops;
    }

    /// <summary>The time source for all shard timers.</summary>
    public TimeProvider Time { get; } = BootClock.Instance ?? TimeProvider.System;

    public FeatureRange Levels { get; } = FeatureRange.OfThisProcess();

    public NodeClocks Clocks { get; }

    public NodeMemory Memory { get; }

    public NodeStorage Storage { get; }

    /// <summary>Null unless the node issues its own certificate.</summary>
    public CertificateIssuer? Issuer { get; private set; }

    /// <summary>Null without TLS.</summary>
    public NodeCertificate? Certificate { get; private set; }

    /// <summary>Null unless the test write hangs or fails.</summary>
    public string? DiskProblem => _diskProbe?.Problem;

    /// <summary>Returns the stored topology, if any.</summary>
    /// <exception cref="NodeRefusedException">This build must not run on that folder.</exception>
    public TopologyContent? LoadTopology()
    {
        var state = Storage.Bootstrap.Load();
        if (state.Refusal(Storage.Folder, Storage.State.ClusterId, Levels) is { } reason) throw new NodeRefusedException(reason);
        return state.Committed;
    }

    /// <summary>Begins to watch the clock, the disk and the certificate, and gives their alarms to the node's health.</summary>
    /// <param name="hasData">No flaw of its certificate then ends the start.</param>
    public MachineMonitor Watch(NodeHealth health, ITopologyView topology, LastingFailures failures, bool hasData, ILogger log)
    {
        _clockService = new ClockService(Clocks, Storage, failures, _logs.CreateLogger("clock"));
        var probeInterval = _settings.Get(ReplicationSection.DiskCheckInterval);
        if (probeInterval > TimeSpan.Zero) _diskProbe = new DiskProbe(Storage.Folder, probeInterval);
        if (_settings.Authority is { IssuesOwn: true }) Issuer = new CertificateIssuer(_settings, log, TimeProvider.System);
        if (_settings.Tls.AreGiven) Certificate = new NodeCertificate(_settings.Tls, log, mustStart: hasData);

        var monitor = new MachineMonitor(Storage, Memory, Clocks, Certificate, topology) { Issuer = Issuer, Probe = _diskProbe };
        health.AdviceSources.Enqueue(() => monitor.AdviceFor(_settings.NodeName));
        var self = Storage.State.NodeId;
        health.DiskProblem = () => topology.Current.Primary is { } leader && leader.Id != self ? DiskProblem : null;
        health.SpareDiskBytes = () => Storage.Environment.Space?.SpareBytes ?? long.MaxValue;
        health.AlarmSources.Enqueue(() => monitor.AlarmsOf(_settings.NodeName));
        health.AlarmSources.Enqueue(() => NodeAlarms.OfLostWrites(Storage.LostWrites, _settings.NodeName));
        return monitor;
    }

    /// <inheritdoc cref="ClockService.Attach"/>
    public void AttachShards(Action wakeShards) => _clockService!.Attach(wakeShards);

    /// <summary>A node that stops neither renews nor reloads its certificate.</summary>
    public void BeginStop()
    {
        Issuer?.Dispose();
        Certificate?.Dispose();
    }

    /// <summary>Unlocks the folder, so the shards must be closed.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_clockService is not null) await _clockService.DisposeAsync().ConfigureAwait(false);
        _diskProbe?.Dispose();
        Storage.Dispose();
    }
}
