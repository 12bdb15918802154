using System.Collections.Concurrent;
using System.Net;
using Cluster.Commands.Scripting;
using Cluster.Platform.Memory;
using Cluster.Replication;
using Cluster.Server.Backend;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Documents;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Redis.PubSub;
using Cluster.Server.Redis.Sentinels;
using Cluster.Server.Redis.Steering;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Server.Redis;

/// <summary>Everything that the connections of a node share.</summary>
internal sealed class RespServices(
    Guid nodeId, string nodeName, string version, Routing routing, ITopologyView topology, RespMetrics metrics)
{
    private volatile RespBackend? _backend;
    private volatile string _loading = "LOADING the node is starting";
    private long _lastClientId;

    public Guid NodeId { get; } = nodeId;

    public string NodeName { get; } = nodeName;

    public string Version { get; } = version;

    internal SpareSessions SpareSessions { get; } = new(TimeProvider.System);

    public Routing Routing { get; } = routing;

    /// <summary>The value that is set holds unless the cluster has committed another.</summary>
    public Identity Identity
    {
        get => Topology.IsStandalone is { } isStandalone ? (isStandalone ? Identity.Standalone : Identity.Cluster) : field;
        init;
    }

    /// <summary>Where clients connect. A port that the system chooses is known only once the node listens.</summary>
    public Func<(string Host, int Port)> Listener { get; init; } = static () => ("", 0);

    /// <summary>Set for the connections of the Sentinel port.</summary>
    internal Sentinel? Sentinel { get; init; }

    /// <summary>Null for a port that has no node behind it, like <see cref="Roles"/>.</summary>
    internal Withdrawal? Withdrawal { get; set; }

    internal ClientRoles? Roles { get; set; }

    /// <summary>The mode in HELLO and INFO.</summary>
    public string Mode => Sentinel is not null ? "sentinel" : Identity == Identity.Cluster ? "cluster" : "standalone";

    /// <summary>The commit policy of new connections.</summary>
    public WritePolicy DefaultPolicy { get; init; } = WritePolicy.Quorum;

    internal AccessControl Access { get; init; } = new([]);

    internal AuditLog Audit { get; init; } = new(NullLogger.Instance);

    internal LastingFailures Failures { get; init; } = new();

    /// <summary>Has the cluster store a change of its users or settings.</summary>
    internal SharedCommit Share { get; set; } = static _ => Task.FromResult<(string?, int)>(("ERR this port belongs to no cluster", 0));

    /// <summary>The same for the user lines that have changed in the node's files. Returns a RESP error, or null.</summary>
    internal Func<Task<string?>> ShareChangedLines { get; set; } = static () => Task.FromResult<string?>(null);

    /// <summary>Null for a port that has no node behind it.</summary>
    internal NodeSettings? Settings { get; init; }

    /// <summary>Returns null until the node listens.</summary>
    internal Func<PortsDocument?> Ports { get; init; } = static () => null;

    /// <summary>The staleness limit of new connections. Zero means no limit.</summary>
    public TimeSpan MaxStaleness { get; init; }

    /// <summary>cluster.resp.readonly</summary>
    internal bool HasReadOnlySetting { get; init; }

    internal bool BeginsReadOnly => HasReadOnlySetting && Topology.Current.Find(NodeId) is not { IsReader: false };

    /// <summary>The key scope of new connections.</summary>
    public KeyScope KeyScope { get; set; }

    /// <summary>As <see cref="Environment.TickCount64"/>. Null at a node's first start.</summary>
    internal long? RestartedAt { get; set; }

    public TimeSpan WriteTimeout { get; init; } = new ShardSettings().WriteTimeout;

    public ITopologyView Topology { get; } = topology;

    public RespMetrics Metrics { get; } = metrics;

    /// <summary>How seldom a batch with writes is traced; 0: never.</summary>
    internal int TraceOneIn { get; init; }

    public SessionIssuer Sessions { get; init; } = new();

    public DateTimeOffset StartedAt { get; } = TimeProvider.System.GetUtcNow();

    /// <summary>While a script has run this long on this node, other commands get BUSY. With 0 they never do.</summary>
    internal long BusyReplyMillis { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The scripts that clients have sent through this node.</summary>
    internal ScriptCache<NodeScript> Scripts { get; } = new(countMax: 4096, bytesMax: MemoryBudget.Scale(32 << 20));

    public ClientRegistry Clients { get; } = new();

    internal ClientPause Pause => field ?? Interlocked.CompareExchange(ref field, new ClientPause(this), null) ?? field;

    /// <summary>The shards get it through <see cref="Cluster.Server.Redis.Config.EvictionSettings.Publish"/>.</summary>
    internal DataLimit DataLimit { get; set; } = DataLimit.None;

    internal DataStatistics Data => field ?? Interlocked.CompareExchange(ref field, new DataStatistics(this), null) ?? field;

    internal SlowLog SlowLog { get; } = new();

    internal LatencyMonitor Latency { get; } = new();

    internal ErrorCounts Errors { get; } = new();

    internal CrossShardReport CrossShard => field ?? Interlocked.CompareExchange(ref field, new(Audit.Refused), null) ?? field;

    /// <summary>What CONFIG SET gave the settings without an effect, by name.</summary>
    internal ConcurrentDictionary<string, string> IgnoredSettings { get; } = new();

    /// <summary>Replaced before the first client connects.</summary>
    internal ClientGuard Guard { get; set; } = new(ClientLimits.None);

    /// <summary>Null while the shards are not known or not open; commands that need one are answered with <see cref="Loading"/>.</summary>
    public RespBackend? Backend
    {
        get => _backend;
        set
        {
            if (value?.Router.Broker is { } broker)
            {
                broker.ScriptsFlushed = (Action)Scripts.Clear + value.Router.Code.Clear;
                broker.ScriptAsks = (ref call) =>
                {
                    if (call.Is(0, "PUBSUB"u8)) PublishCommands.Describe(ref call.Reply, call.Arguments, broker, onAllNodes: true);
                    else call.Reply.Text(InfoCommand.TextOf(new CommandRouter(this, new(0, null, null)), call.Arguments));
                };
                // The caller may be gone or unknown. Libraries parse the fields of the entry's client, so a blank one stands in.
                broker.ClientDenied = (client, reason, user, denied) => Access.Log.Add(
                    reason.ToString().ToLowerInvariant(), "lua", denied, user,
                    ClientList.Line(Clients.Find(client) ?? ApplyDefaults(new(0, null, null))));
            }

            _backend = value;
        }
    }

    /// <summary>The part that SQL and buckets share with the Redis port.</summary>
    internal NodeHandle Node => field ??= new NodeHandle(NodeId, NodeName, Topology, WriteTimeout, () => _backend, () => Loading);

    /// <summary>New connections are not read until this completes, so a quick start rejects no client.</summary>
    public Task Admission { get; set; } = Task.CompletedTask;

    /// <summary>Why the node does not serve yet: an error text that starts with LOADING.</summary>
    public string Loading
    {
        get => _backend is not null && Access.IsBehind ? "LOADING " + AccessControl.BehindText : _loading;
        set => _loading = value;
    }

    /// <summary>CONFIG RESETSTAT. It concerns INFO only: the counters of /metrics never go back.</summary>
    internal void ResetStatistics()
    {
        Clients.ResetCounts();
        Metrics.ResetStatistics();
        Errors.Reset();
        Data.Reset();
        Access.Log.ResetTotals();
    }

    internal TrackingTable Tracking { get; } = new();

    internal Monitors Monitors { get; } = new();

    internal ClientSession NewSession(EndPoint? remote, EndPoint? local) =>
        ApplyDefaults(new ClientSession(Interlocked.Increment(ref _lastClientId), remote, local));

    /// <summary>Gives a connection this node's defaults. They apply even to commands forwarded to other nodes.</summary>
    internal ClientSession ApplyDefaults(ClientSession session)
    {
        Access.SignOut(session);
        (session.Policy, session.MaxStaleness, session.Scope) = (DefaultPolicy, MaxStaleness, KeyScope);
        session.ReadOnly = session.IsReadOnlyUnasked = BeginsReadOnly;
        return session;
    }
}
