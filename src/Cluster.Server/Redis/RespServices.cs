using Cluster.Commands.Scripting;
using Cluster.Platform.Memory;
using Cluster.Server.Backend;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Config;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Redis.PubSub;
using Cluster.Server.Redis.Sentinels;
using Cluster.Server.Redis.Steering;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Server.Redis;

/// <summary>The parts that the connections of a node share. Its own state is only whether the node serves yet.</summary>
internal sealed class RespServices
{
    private volatile RespBackend? _backend;
    private volatile string _loading = "LOADING the node is starting";

    public RespServices(Guid nodeId, string nodeName, ITopologyView topology, RespOptions options)
    {
        Options = options;
        Node = new NodeHandle(nodeId, nodeName, topology, options.WriteTimeout, () => _backend, () => Loading);
        Sessions = new ClientSessions(this);
        Statistics = new RespStatistics(this);
        Pause = new ClientPause(this);
    }

    /// <summary>The part that SQL, buckets and the control plane share with the Redis port.</summary>
    public NodeHandle Node { get; }

    public Guid NodeId => Node.NodeId;

    public ITopologyView Topology => Node.Topology;

    public RespOptions Options { get; }

    public RespConfig Config { get; init; } = new();

    public AccessControl Access { get; init; } = new([]);

    public AuditLog Audit { get; init; } = new(NullLogger.Instance);

    public LastingFailures Failures { get; init; } = new();

    public RespMetrics Metrics { get; } = new();

    public RespStatistics Statistics { get; }

    public ClientSessions Sessions { get; }

    public ClientRegistry Clients { get; } = new();

    /// <summary>Replaced before the first client connects.</summary>
    public ClientGuard Guard { get; set; } = new(ClientLimits.None);

    public ClientPause Pause { get; }

    public TrackingTable Tracking { get; } = new();

    public Monitors Monitors { get; } = new();

    /// <summary>The scripts that clients have sent through this node.</summary>
    public ScriptCache<NodeScript> Scripts { get; } = new(countMax: 4096, bytesMax: MemoryBudget.Scale(32 << 20));

    /// <summary>Set for the connections of the Sentinel port.</summary>
    public Sentinel? Sentinel { get; init; }

    /// <summary>Null for a port that has no node behind it, like <see cref="Roles"/>.</summary>
    public Withdrawal? Withdrawal { get; set; }

    public ClientRoles? Roles { get; set; }

    /// <summary>The node's own setting holds unless the cluster has committed another.</summary>
    public Identity Identity => Topology.IsStandalone switch
    {
        null => Options.Identity,
        true => Identity.Standalone,
        false => Identity.Cluster,
    };

    /// <summary>The mode in HELLO and INFO.</summary>
    public string Mode => Sentinel is not null ? "sentinel" : Identity == Identity.Cluster ? "cluster" : "standalone";

    /// <summary>Null while the shards are not known or not open; commands that need one are answered with <see cref="Loading"/>.</summary>
    public RespBackend? Backend
    {
        get => _backend;
        set
        {
            if (value is not null) ServeScriptsOf(value);
            _backend = value;
        }
    }

    /// <summary>New connections are not read until this completes, so a quick start rejects no client.</summary>
    public Task Admission { get; init; } = Task.CompletedTask;

    /// <summary>Why the node does not serve yet: an error text that starts with LOADING.</summary>
    public string Loading
    {
        get => _backend is not null && Access.IsBehind ? "LOADING " + AccessControl.BehindText : _loading;
        set => _loading = value;
    }

    /// <summary>A script runs on a shard, which reaches this port only through the broker.</summary>
    private void ServeScriptsOf(RespBackend backend)
    {
        if (backend.Router.Broker is not { } broker) return;
        broker.ScriptsFlushed = (Action)Scripts.Clear + backend.Router.Code.Clear;
        broker.ScriptAsks = (ref call) =>
        {
            if (call.Is(0, "PUBSUB"u8)) PublishCommands.Describe(ref call.Reply, call.Arguments, broker, onAllNodes: true);
            else call.Reply.Text(InfoCommand.TextOf(new CommandRouter(this, new(0, null, null)), call.Arguments));
        };
        broker.ClientDenied = (client, reason, user, denied) =>
        {
            // The caller may be gone or unknown.
            string line = Clients.Find(client) is { } session ? ClientList.Line(session) : Sessions.BlankLine(remote: null);
            Access.Log.Add(reason.ToString().ToLowerInvariant(), "lua", denied, user, line);
        };
    }
}
