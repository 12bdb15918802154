using System.Text.RegularExpressions;
using Cluster.Actors.Peers.Requests;
using Cluster.Server.Api.OpenApi;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Cluster.Server.Tests.Api;

/// <summary>The table of a starting node whose HTTP port needs the secret.</summary>
public sealed class RouteTableTests
{
    private const string Secret = "0123456789abcdef0123";

    private readonly HttpRoute[] _routes;
    private readonly RequestDelegate _serve;

    public RouteTableTests()
    {
        var settings = SettingsLoader.Load([], ["cluster.http.host=0.0.0.0", $"cluster.secret={Secret}"], null).Settings;
        var resp = new RespServices(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions { Version = "1.2.3" });
        var api = ApiWiring.Create(resp, new NodeHealth(), new PeerClient());
        (_routes, _serve) = (api.Routes(), api.Build(settings));
    }

    [Fact]
    public async Task Every_row_is_reached_by_its_own_requests()
    {
        foreach (var (route, method, path) in Requests())
        {
            var found = HttpRoute.Of(await SendAsync(method, path))!;
            Assert.Equal([route.Pattern, .. route.Methods], found.Methods.Prepend(found.Pattern));
        }
    }

    [Fact]
    public async Task Only_probes_and_public_routes_pass_the_guards_whatever_the_spelling()
    {
        foreach (var (_, method, path) in Requests())
        {
            foreach (string spelling in new[] { path, path + "/", "/" + path, path.ToUpperInvariant(), "/health%2F.." + path })
            {
                bool isProbe = spelling.Split('/')[1] == "health";
                var bare = await SendAsync(method, spelling);
                if (HttpRoute.Of(bare)?.Needs != Right.Public)
                    Assert.Equal((spelling, isProbe), (spelling, bare.Response.StatusCode != 401));
                var foreign = await SendAsync(method, spelling, context =>
                    (context.Request.Headers.Authorization, context.Request.Headers.Origin) = ($"Bearer {Secret}", "http://other.example"));
                Assert.Equal((spelling, isProbe), (spelling, foreign.Response.StatusCode != 403));
            }
        }
    }

    [Fact]
    public void The_OpenAPI_document_describes_every_row_of_the_API_and_refuses_an_unknown_one()
    {
        var paths = OpenApiDocument.Of(_routes)["paths"]!;
        var rows = _routes.Where(row => row.Pattern.StartsWith("/api/") && !row.Pattern.EndsWith("unknown}") && row.Methods is not []);
        Assert.Distinct(rows.Select(row => $"{paths[row.Pattern.Replace("**", "")]![row.Methods[0].ToLowerInvariant()]!["operationId"]}"));
        Assert.Throws<InvalidOperationException>(() => OpenApiDocument.Of([new(HttpRoute.Get, "/api/new", _serve)]));
    }

    [Theory]
    [InlineData("GET /METRICS", "GET HEAD /{**unknown}")]
    [InlineData("GET /metrics/", "GET HEAD /{**unknown}")]
    [InlineData("get /metrics", "GET HEAD /metrics")]
    [InlineData("GET /api/archive/snapshot", " /api/archive/snapshot")]
    [InlineData("GET /api/slots/", "GET HEAD /api/slots")]
    [InlineData("POST /api/sqlite//a/v3/cursor/", "POST /api/sqlite/{database}/v3/cursor")]
    [InlineData("DELETE /api/Buckets/b", " /{**unknown}")]
    [InlineData("delete /api/buckets/b", " /api/buckets/{bucket}")]
    [InlineData("POST /api/buckets/b/DELETE", " /api/buckets/{bucket}/{**unknown}")]
    [InlineData("DELETE /api/buckets/b/documents/%2E%2E", "DELETE /api/buckets/{bucket}/documents/{id}")]
    public async Task Another_spelling_reaches_a_route_only_where_its_part_of_the_API_accepts_it(string request, string row)
    {
        var found = HttpRoute.Of(await SendAsync(request.Split(' ')[0], request.Split(' ')[1]))!;
        Assert.Equal(row, $"{string.Join(' ', found.Methods)} {found.Pattern}");
    }

    [Fact]
    public async Task Only_a_request_from_a_link_needs_no_token()
    {
        var named = await SendAsync("GET", "/replication", context => context.Request.Host = new($"{Guid.Empty}.link.invalid"));
        var linked = await SendAsync("GET", "/replication", context => context.Features.Set(new RequestStream(new(_ => false), 1)));
        Assert.Equal((401, 200), (named.Response.StatusCode, linked.Response.StatusCode));
    }

    private IEnumerable<(HttpRoute Route, string Method, string Path)> Requests() =>
        from route in _routes
        from method in route.Methods.DefaultIfEmpty("PATCH")
        select (route, method, Regex.Replace(route.Pattern.Replace("{**unknown}", "x/y"), "{.*?}", "1"));

    private async Task<HttpContext> SendAsync(string method, string path, Action<HttpContext>? prepare = null)
    {
        var context = new DefaultHttpContext { Request = { Method = method, Path = path } };
        context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = path;
        prepare?.Invoke(context);
        await _serve(context);
        return context;
    }
}
