using Cluster.Actors;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.Administration;
using Cluster.Server.Api.Journals;
using Cluster.Server.Api.Metrics;
using Cluster.Server.Api.Overview;
using Cluster.Server.Api.Verbs;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Control.Status;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Config;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Storage.Log.DiskSpace;
using Microsoft.AspNetCore.Http;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;
using static Cluster.Server.Http.Serving.HttpRoute;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>The console's rows of the route table.</summary>
internal sealed class ConsoleApi(
    NodeHandle self, NodeHealth health, NodeAlarms alarms, NodeMetrics metrics, LocalPort port, PeerClient peers)
{
    public required ConfigPreview Config { private get; init; }

    public required NodeRestart Restart { private get; init; }

    public required NodeRecorder Recorder { get; init; }

    public required LoadGatherer Load { private get; init; }

    public SpaceGuard? Space { private get; set; }

    public ClusterSettings? Settings { private get; set; }

    /// <summary>Null until the shards are known.</summary>
    public NodeShards? Shards { private get; set; }

    /// <summary>Null until the shards are known, or if archiving is off.</summary>
    public OwnArchive? OwnArchive { private get; set; }

    /// <summary>Null for an embedded node.</summary>
    public StartVerb? StartVerb { private get; set; }

    public ConfirmedRuns Confirmed { get; } = new();

    private OwnArchive Archive => OwnArchive ?? throw new RequestRefusedException(
        StatusCodes.Status404NotFound, "this node is starting, or has no archive (cluster.archive.url)");

    private KeyHistory History => new(port, self.NodeName, Archive);

    private MistakeEndpoint Mistakes => new(Archive, StartVerb, self.Databases);

    public HttpRoute[] Routes()
    {
        var (commands, keys) = (new CommandEndpoint(port), new KeyBrowser(port));
        var drains = new DrainEndpoint(self, health, commands);
        var rolls = new RollEndpoint(self, Restart);
        var roll = Confirmed.Of("restart", request => rolls.RunAsync(request, StartVerb));
        var undo = Confirmed.Of("undo", request => Mistakes.UndoAsync(request));
        var restoreKey = Confirmed.Of("restore of a key", request => History.RestoreAsync(request));
        var large = new LargeKeyGatherer(self, peers, shard => Shards?.StoreOf(shard));
        return
        [
            new(Get, "/", context => ConsoleFiles.SendAsync(context, "index.html"), Right.Public),
            new(Get, "/console/{file}", context => ConsoleFiles.SendAsync(context, context.RouteValue("file")), Right.Public),
            new(Get, "/api/overview", Replying(OverviewAsync), Right.View),
            new(Get, DiagnosisGatherer.Path, Replying(new DiagnosisGatherer(self, metrics, peers, () => Settings).GetAsync), Right.View),
            new(Get, "/api/load", Replying(Load.GetAsync), Right.Keys),
            new(Get, "/api/load/large-keys", Replying(large.GetAsync), Right.Keys),
            new(Get, "/api/keys", Replying(keys.ListAsync), Right.Keys),
            new(Get, "/api/keys/value", Replying(keys.ReadAsync), Right.Keys),
            .. JournalEndpoint.Routes(port, Confirmed),
            new(Post, "/api/commands", Replying(commands.RunAsync), Right.Keys),
            new(Post, "/api/commands/effects", Replying(new CommandPreview(self, port, Config, drains).EffectsAsync), Right.Keys),
            new(Post, "/api/commands/rights", Replying(CommandPreview.RightsAsync), Right.Keys),
            new(Get, MistakeEndpoint.FindPath, VerbRun.Replying(request => Mistakes.FindAsync(request)), Right.Keys),
            new(Get, MistakeEndpoint.UndoPath, VerbRun.Replying(request => Mistakes.PreviewAsync(request)), Right.Keys),
            new(Post, MistakeEndpoint.UndoPath, VerbRun.Replying(undo), Right.Keys) { IsAudited = true },
            new(Post, RollEndpoint.Path, VerbRun.Replying(roll), Right.Admin),
            new(Get, "/api/archive/changes", Replying(request => History.ChangesAsync(request)), Right.Keys),
            new(Get, "/api/archive/value", Replying(request => History.ValueAsync(request)), Right.Keys),
            new(Post, "/api/archive/restore-key", Replying(restoreKey), Right.Keys) { IsAudited = true },
            new(Get, DrainEndpoint.Path, Replying(drains.PreviewAsync), Right.View),
            new(Post, DrainEndpoint.Path, Replying(Confirmed.Of("order", drains.BeginAsync)), Right.Admin),
            new(Delete, DrainEndpoint.Path, Order(request => ["DRAIN", request.Text("node"), "CANCEL"]), Right.Admin),
            new(Post, "/api/transfer", Order(request => ["TRANSFER", request.Text("shard"), request.Text("node")]), Right.Admin),
            new(Post, "/api/replace", Permitted(request => ["REPLACE", request.Text("node")]), Right.Admin),
            new(Post, "/api/forget", Permitted(request => ["FORGET", request.Text("node")]), Right.Admin),
            new(Get, ReshardEndpoint.Path, Replying(new ReshardEndpoint(self, commands).PreviewAsync), Right.Admin),
            new(Post, ReshardEndpoint.Path, Permitted(request => ReshardEndpoint.WordsOf(request, request.Text("move"))), Right.Admin),
            new(Delete, ReshardEndpoint.Path, Permitted(request => ["RESHARD", "CANCEL", "MOVE", request.Text("move")]), Right.Admin),
        ];

        RequestDelegate Order(Func<ConsoleRequest, string[]> words) =>
            Replying(Confirmed.Of("order", request => commands.AdministerAsync(request, ["CLUSTER", .. words(request)])));

        // Operators have given http:admin to users who may not run these commands, and an upgrade must not add to their rights.
        RequestDelegate Permitted(Func<ConsoleRequest, string[]> words) => Order(request =>
        {
            string[] order = words(request);
            return request.Caller.IsAnonymous || request.Caller.MayRun(0, ConsoleRequest.Words(["CLUSTER", .. order]))
                ? order
                : throw new RequestRefusedException(
                    StatusCodes.Status403Forbidden, $"this needs the ACL rule +cluster|{order[0].ToLowerInvariant()} besides http:admin");
        });
    }

    /// <summary>It asks nodes and not shards, so it needs no quorum.</summary>
    private async Task<object> OverviewAsync(ConsoleRequest request)
    {
        var caller = Caller.Of(request.Context);
        var own = Recorder.Report(
            alarms.Find().For(caller.MaySee), Space?.FreeBytes(), request.Number("seconds"), request.Number("step"));
        if (request.Context.IsLocalView()) return own;
        var topology = new TopologyGatherer(self.NodeId, self.Topology, peers).GatherAsync(PeerClient.BusyPatience);
        var others = await peers.AskOthersAsync<NodeOverview>(self, request.Context).ConfigureAwait(false);
        var reports = others.Where(other => other.Answer?.Node == other.Node.Id).Select(other => other.Answer!).Append(own);
        var answers = reports.ToDictionary(
            report => report.Node, report => report.Findings!.From(self.NameOf(report.Node)).For(caller.MaySee));
        var gathered = await topology.ConfigureAwait(false);
        var verdict = health.Survey?.Take(answers, gathered) ?? ClusterHealth.Starting;
        return OverviewDocument.Of(self.NodeName, verdict, gathered, answers.Values, reports.ToDictionary(report => report.Node)) with
        {
            Archives = OwnArchive is not null, Events = Recorder.Events.Recent, LacksArchiveKey = OwnArchive?.LacksKey,
            Runs = Confirmed.ReportsFor(caller),
        };
    }
}
