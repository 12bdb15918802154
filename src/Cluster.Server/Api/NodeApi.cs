using Cluster.Buckets.Commands;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.Administration;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Api.Joining;
using Cluster.Server.Api.Metrics;
using Cluster.Server.Api.OpenApi;
using Cluster.Server.Api.Slots;
using Cluster.Server.Api.Status;
using Cluster.Server.Backend;
using Cluster.Server.Buckets;
using Cluster.Server.Control;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Http.Documents;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Cluster.Server.Redis.Access;
using Cluster.Server.Settings;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Microsoft.AspNetCore.Http;
using static Cluster.Server.Http.Serving.HttpRoute;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api;

/// <summary>A node's route table. It serves the HTTP port and the requests that arrive over links.</summary>
/// <param name="buckets">Building the table does not load their libraries.</param>
internal sealed class NodeApi(
    NodeHandle self, NodeHealth health, PeerClient peers, AuditLog audit, PageLogHost pageLogs, ClusterDatabases? sqlite,
    Lazy<ClusterBuckets>? buckets)
{
    private readonly ArchiveGatherer _archive = new(self, peers);

    /// <summary>Null until the shards are known, or if archiving is off.</summary>
    public RestoreEndpoint? Restore { private get; set; }

    public required ConsoleApi WebConsole { get; init; }

    public required NodeMetrics Metrics { get; init; }

    public required StatusEndpoint Status { private get; init; }

    public required SharedConfigEndpoint SharedConfig { private get; init; }

    public required ConfigEndpoint Config { private get; init; }

    public required JoinEndpoint Join { private get; init; }

    public required RestartEndpoint Restart { private get; init; }

    public required KeysEndpoint Keys { private get; init; }

    public required ArchiveChangeEndpoint ArchiveChanges { private get; init; }

    public required FeedSources Sources { get; init; }

    public required Func<HttpContext, FeedEndpoint> Feed { private get; init; }

    public required Func<ClusterSettings, HttpGuard> NewGuard { private get; init; }

    /// <summary>Returns null until the node listens.</summary>
    public required Func<PortsDocument?> Ports { private get; init; }

    /// <summary>READONLY reads have no limit on their staleness, unless a connection sets one.</summary>
    public required bool ReadsAnyAge { private get; init; }

    public HttpRoute[] Routes() =>
    [
        .. Group(
            NotAllowedAsync,
            Probe("live", () => null),
            Probe("ready", () => health.NotReadyBecause),
            new(Get, "/health/serving", ServingAsync, Right.Probe),
            Probe("replicated", () => health.NotReplicatedBecause),
            Probe("stoppable", () => health.NotStoppableBecause),
            Probe("readable", () => health.Pending ?? health.Shards?.ReadProblem(takesAnyAge: ReadsAnyAge)),
            new(Get, "/health", NotFoundAsync, Right.Probe),
            new(Get, "/health/{**unknown}", NotFoundAsync, Right.Probe),
            new(Get, "/api/session", context => SessionEndpoint.GetAsync(context, self.Databases), Right.SignedIn),
            new(Post, "/api/session", context => SessionEndpoint.SignInAsync(context, audit, self.Databases), Right.Public),
            new(Delete, "/api/session", SessionEndpoint.SignOutAsync, Right.Public),
            new(Get, PortsDocument.Path, PortsAsync, Right.Public),
            new(Get, SharedConfigEndpoint.Path, SharedConfig.GetAsync, Right.View),
            new(Get, "/metrics", context => PrometheusWriter.ReplyAsync(context, Metrics.Write), Right.Metrics),
            new(Get, "/api/openapi.json", context => context.ReplyJsonAsync(OpenApiDocument.Of(Routes())), Right.SignedIn),
            new(Get, "/replication", context => context.ReplyJsonAsync(ReplicationDocument.Of(self)), Right.View),
            new(Get, "/api/replication", context => context.ReplyJsonAsync(ReplicationDocument.Of(self)), Right.View),
            new(Get, ControlPaths.Status, Status.GetStatusAsync, Right.View),
            new(Get, ControlPaths.Topology, Status.GetTopologyAsync, Right.View),
            new(Get, "/api/feeds/{slot}", context => Feed(context).ReadAsync(), Right.Feed),
            new(Put, "/api/feeds/{slot}", context => Feed(context).ConfirmAsync(), Right.Feed),
            new(Get, "/api/archive", context => _archive.ReplyAsync(context, order: false), Right.View),
            new(Post, "/api/archive/snapshot", context => _archive.ReplyAsync(context, order: true), Right.Admin),
            new(Get, "/api/archive/points", context => Restore?.PointsAsync(context) ?? NotFoundAsync(context), Right.View),
            new(Get, "/api/archive/plan", context => Restore?.PlanAsync(context) ?? NotFoundAsync(context), Right.View),
            new(Get, "/api/archive/verify", context => Restore?.VerifyAsync(context) ?? NotFoundAsync(context), Right.Admin),
            new(Get, RemoteCommits.Path, pageLogs.RemoteCommits.ServeAsync, Right.SignedIn),
            new(Get, "/{**unknown}", NotFoundAsync, Right.SignedIn)),
        .. Group(NotAllowedAsync, WebConsole.Routes()),
        .. Group(NotAllowedAsync, [.. Config.Routes(), .. Join.Routes(), .. Restart.Routes(), .. Keys.Routes()]),
        .. Group(NotAllowedAsync, ArchiveChanges.Routes()),
        .. Group(
            Slots(slots => slots.RefuseAsync()),
            new(Get, "/api/slots", Slots(slots => slots.GetAsync()), Right.View),
            new(Put, "/api/slots", Slots(slots => slots.SetLimitsAsync()), Right.Admin),
            new(Post, "/api/slots/{**slot}", Slots(slots => slots.CreateAsync()), Right.Feed) { IsAudited = true },
            new(Put, "/api/slots/{**slot}", Slots(slots => slots.AdvanceAsync()), Right.Feed),
            new(Delete, "/api/slots/{**slot}", Slots(slots => slots.DropAsync()), Right.Feed) { IsAudited = true }),
        .. Group(
            Sqlite(request => request.RefuseAsync()),
            new(Get, "/api/sqlite", Sqlite(request => request.ListAsync()), Right.SignedIn),
            new(Get, "/api/sqlite/{database}", Sqlite(request => request.StatusAsync()), Right.ReadDatabase),
            new(Delete, "/api/sqlite/{database}", Sqlite(request => request.DeleteAsync()), Right.WriteDatabase) { IsAudited = true },
            new(Put, "/api/sqlite/{database}", Sqlite(request => request.CreateAsync()), Right.WriteDatabase) { IsAudited = true },
            new(Get, "/api/sqlite/{database}/v2", context => context.ReplyAsync(Status200OK, "Hrana 2\n"), Right.ReadDatabase),
            new(Get, "/api/sqlite/{database}/v3", context => context.ReplyAsync(Status200OK, "Hrana 3\n"), Right.ReadDatabase),
            Sql("v1/execute"), Sql("v1/batch"), Sql(SqlCall.Pipeline2), Sql(SqlCall.Pipeline), Sql(SqlCall.Cursor),
            new(["GET"], "/api/sqlite/{database}/replica", Sqlite(request => request.CheckReplicaAsync()), Right.ReadDatabase),
            new(["GET"], "/api/sqlite/{database}/presence", context => new PresenceEndpoint(pageLogs, sqlite!, context).HandleAsync(),
                Right.ReadDatabase),
            new(["GET"], "/api/sqlite/{database}/ltx/{level}", Sqlite(request => request.ListFilesAsync()), Right.ReadDatabase),
            new(["GET"], "/api/sqlite/{database}/ltx/{level}/{txid}/{part}", Sqlite(request => request.SendPartAsync()),
                Right.ReadDatabase)),
        new(Other, "/api/sqlite/{**unknown}", Sqlite(request => request.RefuseAsync()), Right.SignedIn),
        .. Group(
            Bucket(command: null),
            [
                new(Get, "/api/buckets", Bucket(BucketRequest.List), Right.SignedIn),
                new(Get, "/api/buckets/{bucket}", Bucket("status"), Right.ReadBucket),
                new(Delete, "/api/buckets/{bucket}", Bucket(BucketRequest.Drop), Right.WriteBucket) { IsAudited = true },
                new(Get, "/api/buckets/{bucket}/documents", Bucket("find"), Right.ReadBucket),
                new(Post, "/api/buckets/{bucket}/documents", Bucket("insert"), Right.WriteBucket),
                new(Get, "/api/buckets/{bucket}/documents/{id}", Bucket("find"), Right.ReadBucket),
                new(Put, "/api/buckets/{bucket}/documents/{id}", Bucket("replace"), Right.WriteBucket),
                new(Delete, "/api/buckets/{bucket}/documents/{id}", Bucket("delete"), Right.WriteBucket),
                .. BucketRoutes([.. Get, .. Post], BucketCommands.ReadNames, Right.ReadBucket),
                .. BucketRoutes(Post, BucketCommands.WriteNames, Right.WriteBucket),
            ]),
        new(Other, "/api/buckets/{bucket}/{**unknown}", Bucket(command: null), Right.SignedIn),
    ];

    public RequestDelegate Build(ClusterSettings settings) => Build(settings, Routes());

    public RequestDelegate Build(ClusterSettings settings, HttpRoute[] routes)
    {
        var route = HttpRouter.Of(routes, NewGuard(settings).CheckAsync, new RepeatGuard().CheckAsync);
        return context =>
        {
            var headers = context.Response.Headers;
            (headers.CacheControl, headers.XFrameOptions, headers.XContentTypeOptions) = ("no-store", "DENY", "nosniff");
            Respell(context.Request);
            return route(context);
        };
    }

    /// <summary>Turns the other spellings that a part of the API accepts into that of its routes.</summary>
    private static void Respell(HttpRequest request)
    {
        if (Below(BucketEndpoint.Path) is not null) SetPath(BucketEndpoint.Path, BucketEndpoint.EscapedSegments(request.HttpContext));
        else if (Below(SqliteEndpoint.Path) is { } rest) SetPath(SqliteEndpoint.Path, rest.Split('/'));
        else request.Method = HttpMethods.GetCanonicalizedValue(request.Method);
        if (Below(SlotsEndpoint.Path) is { } slot) SetPath(SlotsEndpoint.Path, [slot.TrimStart('/')]);

        string? Below(string start) => request.Path.StartsWithSegments(start, StringComparison.Ordinal, out var end) ? end.Value : null;

        void SetPath(string start, IEnumerable<string> segments) =>
            request.Path = new PathString(string.Join('/', segments.Where(segment => segment.Length > 0).Prepend(start)));
    }

    private static Task NotFoundAsync(HttpContext context) => context.ReplyAsync(Status404NotFound, "not found\n");

    private static Task NotAllowedAsync(HttpContext context) => context.ReplyAsync(Status405MethodNotAllowed, "method not allowed\n");

    private static HttpRoute Probe(string state, Func<string?> problem) =>
        new(Get, $"/health/{state}", context => ProbeAsync(context, state, problem()), Right.Probe);

    private static Task ProbeAsync(HttpContext context, string state, string? problem) => problem is null
        ? context.ReplyAsync(Status200OK, $"{state}\n")
        : context.ReplyAsync(Status503ServiceUnavailable, $"not {state}: {problem}\n");

    /// <summary>The ADO.NET provider gives up a request to a node that sends this header.</summary>
    private Task ServingAsync(HttpContext context)
    {
        string? problem = health.NotServingBecause;
        if (problem is not null && health.IsStuck) context.Response.Headers["Cluster-Stuck"] = "1";
        return ProbeAsync(context, "serving", problem);
    }

    private Task PortsAsync(HttpContext context) =>
        Ports() is { } ports ? context.ReplyJsonAsync(ports) : context.FailAsync(Status503ServiceUnavailable, self.Loading);

    private RequestDelegate Slots(Func<SlotsEndpoint, Task> handle) => context => self.Backend is { } backend
        ? handle(new SlotsEndpoint(self, backend, peers, Sources, context))
        : context.FailAsync(Status503ServiceUnavailable, self.Loading);

    private RequestDelegate Sqlite(Func<SqliteEndpoint, Task> handle) =>
        context => new SqliteEndpoint(self, peers, sqlite!, context).HandleAsync(handle);

    /// <summary>The writer checks the right to write for each statement.</summary>
    private HttpRoute Sql(string route) =>
        new(Post, "/api/sqlite/{database}/" + route, context => new SqlEndpoint(pageLogs, sqlite!, context, route).HandleAsync(),
            Right.ReadDatabase)
        {
            Postpone = (context, cause) => SqlEndpoint.RefuseAsync(context, new(SqlCallException.NotCommitted, cause)),
        };

    private RequestDelegate Bucket(string? command) =>
        context => new BucketEndpoint(pageLogs, buckets!, context).HandleAsync(command);

    private IEnumerable<HttpRoute> BucketRoutes(string[] methods, string commands, Right right) =>
        commands.Split(' ').Select(command => new HttpRoute(methods, "/api/buckets/{bucket}/" + command, Bucket(command), right));
}
