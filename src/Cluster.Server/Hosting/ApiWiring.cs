using Cluster.Server.Api;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.Administration;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Api.Joining;
using Cluster.Server.Api.Metrics;
using Cluster.Server.Api.Overview;
using Cluster.Server.Api.Status;
using Cluster.Server.Buckets;
using Cluster.Server.Control.Archiving;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Keys;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Control.Status;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Config;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Sqlite;
using Cluster.Shards.Topology;
using ClusterConnections;

namespace Cluster.Server.Hosting;

/// <summary>Gives each HTTP endpoint what it uses of the Redis port. No endpoint sees the rest.</summary>
internal static class ApiWiring
{
    public static NodeApi Create(
        RespServices resp, NodeHealth health, PeerClient peers, ClusterDatabases? sqlite = null, Lazy<ClusterBuckets>? buckets = null,
        SharedConfigService? sharedConfig = null, PageLogHost? pageLogs = null, NodeKeys? keys = null)
    {
        var self = resp.Node;
        var alarms = new NodeAlarms(self, health, resp.Failures, resp.Statistics.CrossShard.Recent, () => keys?.Stored.Recorded?.Move);
        var metrics = new NodeMetrics(self, resp.Options.Version, health, alarms, new ClientMetrics(resp));
        var recorder = new NodeRecorder(self, resp.Metrics, resp.Clients)
        {
            Version = resp.Options.Version,
            StartedAt = resp.Statistics.StartedAt,
        };
        var topology = new TopologyGatherer(self.NodeId, self.Topology, peers);
        var status = new StatusGatherer(self, health, alarms, topology, peers, recorder.Operations);
        health.Permit = new StopPermit(new StopSurvey(self, health, peers), TimeProvider.System);
        var sources = new FeedSources(self, peers, sqlite, buckets);
        var restart = new NodeRestart(self, health, alarms);
        return new NodeApi(self, health, peers, resp.Audit, pageLogs ?? new(self, peers), sqlite, buckets)
        {
            WebConsole = new ConsoleApi(self, health, alarms, metrics, new LocalPort(resp), peers)
            {
                Recorder = recorder,
                Config = new ConfigPreview(resp, health.Settings),
                Restart = restart,
                Load = new LoadGatherer(self, resp.Clients, resp.Statistics.SlowLog, peers),
            },
            Metrics = metrics,
            Status = new StatusEndpoint(self.Topology, status, topology),
            SharedConfig = new SharedConfigEndpoint(self, () => sharedConfig?.Refresh()),
            Config = new ConfigEndpoint(self, resp.Access, health.Settings, resp.Config.Trials),
            Join = new JoinEndpoint(self, resp.Config.Settings, resp.Audit),
            Restart = new RestartEndpoint(self, restart, peers),
            Keys = new KeysEndpoint(self, keys),
            ArchiveChanges = ArchiveChangesOf(resp, health.Settings, keys),
            Sources = sources,
            Feed = context => new FeedEndpoint(self, peers, StallRule.Of(resp), sources, context),
            NewGuard = settings => new HttpGuard(settings, resp.Access, resp.Audit, resp.Sessions.BlankLine),
            Ports = resp.Options.Ports,
            ReadsAnyAge = resp.Options.MaxStaleness <= TimeSpan.Zero,
        };
    }

    private static ArchiveChangeEndpoint ArchiveChangesOf(RespServices resp, SettingsWatch? watch, NodeKeys? keys)
    {
        var mover = keys is null || watch is null ? null : new ArchiveMover(
            resp.Node, keys, watch, resp.Config.Trials!, CommitAsync,
            Path.Combine(watch.Settings.InForce.Settings.DataDir, ArchiveHosting.SpoolFolder));
        return new(resp.Node, new ArchiveKeyChange(CommitAsync), mover);

        // Of the two callers, only the one that demands the proof changes the recipients.
        async Task CommitAsync(string key, string value)
        {
            var values = new Dictionary<string, string> { [key] = value };
            var (error, _) = await StoredSettingCommands.CommitAsync(resp, values, isKeyProven: true).ConfigureAwait(false);
            if (error is not null) throw RequestRefusedException.Invalid(RedisError.TextOf(error));
        }
    }
}
