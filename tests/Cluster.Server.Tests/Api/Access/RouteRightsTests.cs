using System.Text;
using System.Text.RegularExpressions;
using Cluster.Server.Api;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Cluster.Server.Tests.Api.Access;

// Inside the namespace, so that the right Metrics hides the tests' namespace of that name.
using static Cluster.Server.Users.Right;

/// <summary>The node's own table and guards. Each handler only reports that it was reached.</summary>
public sealed class RouteRightsTests
{
    private const int Reached = 299;
    private const string Secret = "0123456789abcdef0123", Required = "cluster.http.require-credentials=on";

    private static readonly Right[] All = [.. Enum.GetValues<Right>().Except([Unset])];

    /// <summary>Every name in a path is `mine`.</summary>
    private static readonly (string Rules, Right[] Rights)[] Kinds =
    [
        ("", []), ("~app:* &* +@all", []), ("~* &* +@all -@dangerous", []), ("feed:other bucket:other sqlite:min", []),
        ("http:admin resethttp", []), ("http:metrics", [Metrics]), ("http:view", [Metrics, View, Keys]),
        ("http:admin", [Metrics, View, Keys, Admin, Feed]), ("feed:mi*", [Feed]), ("~* &* +@all db=1", []),
        ("bucket-read:mine", [ReadBucket]), ("bucket:*", [ReadBucket, WriteBucket]),
        ("sqlite-read:mine", [ReadDatabase]), ("sqlite:mine", [ReadDatabase, WriteDatabase]), ("~* +@all", All),
    ];

    private readonly RespServices _resp = new(Guid.NewGuid(), "node-1", new FixedTopology(), new RespOptions());
    private readonly NodeApi _api;
    private readonly List<HttpRoute> _routes;

    /// <summary>Null for a new cluster.</summary>
    private StoredSettings? _stored;

    public RouteRightsTests()
    {
        _api = ApiWiring.Create(_resp, new NodeHealth(), new PeerClient());
        _routes = [.. _api.Routes()];
    }

    [Fact]
    public async Task Each_kind_of_user_reaches_exactly_the_routes_of_its_rights()
    {
        foreach (var (rules, rights) in Kinds)
        {
            Assert.Null(_resp.Access.Set("u", $"reset on >p {rules}".Split(' ')));
            Assert.Empty(await SurprisesAsync("u:p", [Probe, Public, SignedIn, .. rights], 403, [Required]));
        }

        Assert.Empty(await SurprisesAsync($"anybody:{Secret}", All, 403, [Required]));
    }

    [Fact]
    public async Task A_route_without_a_right_is_closed_to_all_and_reported()
    {
        _routes.Add(new HttpRoute(HttpRoute.Post, "/api/new", _ => Task.CompletedTask));
        Assert.Equal(["POST /api/new (Unset): 403"], await SurprisesAsync($":{Secret}", All, 403, []));
    }

    [Fact]
    public void No_route_that_can_change_something_needs_only_a_right_to_look()
    {
        // These two take their credentials in the body.
        var changing = _routes.Where(route => route.Methods is [not "GET", ..] && route.Pattern is not ("/api/session" or "/api/join"));

        // These check the right to write for each statement.
        changing = changing.Where(
            route => !Regex.IsMatch(route.Pattern, "^/api/sqlite/{database}/v[123]/(execute|batch|pipeline|cursor)$"));
        Assert.DoesNotContain(changing, route => route.Needs is not (Admin or Keys or Feed or WriteBucket or WriteDatabase));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("default:any")]
    [InlineData(":")]
    [InlineData("admin:wrong")]
    [InlineData("disabled:p")]
    public async Task Without_a_valid_password_only_public_routes_answer(string? pair)
    {
        _resp.Access.Set("admin", ["on", ">p", "~*", "+@all"]);
        _resp.Access.Set("disabled", ["off", ">p", "~*", "+@all"]);
        Assert.Empty(await SurprisesAsync(pair, [Probe, Public], 401, [Required]));
        Assert.Empty(await SurprisesAsync(pair, [Probe, Public], 401, ["cluster.http.host=0.0.0.0"]));
    }

    [Fact]
    public async Task Loopback_is_open_while_the_client_port_is()
    {
        _routes.Add(new HttpRoute(HttpRoute.Post, "/api/new", _ => Task.CompletedTask, Keys));
        Assert.Empty(await SurprisesAsync("of:proxy", All, 401, []));
    }

    [Theory]
    [InlineData(">p", "auto")]
    [InlineData(">p", "off")]
    [InlineData("-@write", "auto")]
    [InlineData("-@write", "off")]
    public async Task Where_clients_need_a_password_or_lack_a_right_every_route_needs_one(string rule, string required)
    {
        string[] settings = [$"cluster.http.require-credentials={required}", "cluster.http.anonymous-writes=on"];
        _resp.Access.Set("default", [rule]);
        _resp.Access.Set("writer", ["on", ">p", "~*", "+@all"]);
        Assert.Empty(await SurprisesAsync(null, [Probe, Public], 401, settings));
        Assert.Empty(await SurprisesAsync("writer:p", All, 401, settings));
    }

    [Fact]
    public async Task In_a_cluster_that_stores_no_settings_a_password_of_the_client_port_gains_no_right_on_the_network()
    {
        string[] exposed = ["cluster.http.host=0.0.0.0", "cluster.resp.host=0.0.0.0", "cluster.resp.announce-host=db"];
        _resp.Access.Set("default", [">p"]);
        Assert.Empty(await SurprisesAsync(":p", All, 403, exposed));
        _stored = StoredSettings.None;
        Assert.Empty(await SurprisesAsync(":p", [Probe, Public, SignedIn], 403, exposed));
        Assert.Empty(await SurprisesAsync(":p", All, 403, [.. exposed, Required]));
        Assert.Empty(await SurprisesAsync($":{Secret}", All, 403, exposed));
        _resp.Access.Set("default", ["bucket-read:mine"]);
        Assert.Empty(await SurprisesAsync(":p", [Probe, Public, SignedIn, ReadBucket], 403, exposed));
    }

    [Fact]
    public async Task A_port_that_reaches_farther_than_the_client_port_serves_no_anonymous_caller()
    {
        string[] open = ["cluster.http.host=0.0.0.0", "cluster.secret=\"\"", "cluster.allow-insecure=on"];
        Assert.Empty(await SurprisesAsync(null, [Probe, Public], 401, open));
        Assert.Empty(await SurprisesAsync(null, All, 401, [.. open, "cluster.resp.host=0.0.0.0", "cluster.resp.announce-host=db"]));
        _resp.Access.Set("default", [">p"]);
        _stored = StoredSettings.None;
        Assert.Empty(await SurprisesAsync(":p", [Probe, Public, SignedIn], 403, open));
    }

    [Theory]
    [InlineData("Origin", "http://other.example")]
    [InlineData("Origin", "http://localhost:8000")]
    [InlineData("Origin", "null")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    public async Task A_page_of_another_origin_reaches_only_the_probes(string header, string value)
    {
        Assert.Empty(await SurprisesAsync(null, [Probe], 403, [], request => request.Headers[header] = value));
        Assert.Empty(await SurprisesAsync($":{Secret}", [Probe], 403, [Required], request => request.Headers[header] = value));
    }

    [Fact]
    public async Task Where_TLS_is_required_plain_HTTP_reaches_only_the_probes()
    {
        string[] settings = ["cluster.http.require-tls=on", "cluster.tls.certificate=node.pem"];
        Assert.Empty(await SurprisesAsync($":{Secret}", [Probe], 403, settings, request => request.Headers["X-Forwarded-Proto"] = "https"));
        Assert.Empty(await SurprisesAsync($":{Secret}", All, 403, settings, request => request.IsHttps = true));
    }

    [Fact]
    public async Task Users_that_may_be_outdated_can_only_look()
    {
        _resp.Access.Set("default", [">p"]);
        _resp.Access.IsBehind = true;
        Assert.Empty(await SurprisesAsync(":p", [Probe, Public, SignedIn, Metrics, View], 503, [Required]));
    }

    [Fact]
    public async Task While_the_users_may_be_outdated_an_unknown_user_is_postponed_and_others_are_challenged()
    {
        _resp.Access.IsBehind = true;
        Assert.Empty(await SurprisesAsync("new:p", [Probe, Public], 503, [Required]));
        Assert.Empty(await SurprisesAsync("", [Probe, Public], 503, [Required], request => request.Headers.Authorization = "Bearer new:p"));
        Assert.Empty(await SurprisesAsync("", [Probe, Public], 401, [Required], request => request.Headers.Authorization = "Bearer wrong"));
        Assert.Empty(await SurprisesAsync(null, [Probe, Public], 401, [Required]));
        _resp.Access.IsBehind = false;
        Assert.Empty(await SurprisesAsync("new:p", [Probe, Public], 401, [Required]));
    }

    [Theory]
    [InlineData(false, "tls-required")]
    [InlineData(true, "denied")]
    public async Task A_refusal_in_plain_text_has_its_code_in_a_header(bool isHttps, string code)
    {
        string[] definitions = [$"cluster.secret={Secret}", Required, "cluster.http.require-tls=on", "cluster.tls.certificate=node.pem"];
        var serve = _api.Build(SettingsLoader.Load([], definitions, null).Settings, [.. _routes]);
        var context = new DefaultHttpContext { Request = { Method = "GET", Path = "/api/status", IsHttps = isHttps } };
        await serve(context);
        Assert.Equal(code, context.Response.Headers["Cluster-Error"]);
    }

    /// <summary>Tries every method of every row. Returns those that answer otherwise than expected, or name no right.</summary>
    private async Task<List<string>> SurprisesAsync(
        string? pair, Right[] rights, int refusal, string[] definitions, Action<HttpRequest>? prepare = null)
    {
        var own = SettingsLoader.Load([], [$"cluster.secret={Secret}", .. definitions], null);
        var settings = (_stored?.ApplyTo(own) ?? own).Settings;
        var serve = _api.Build(settings, [.. _routes.Select(route => route with { Handle = context => context.ReplyAsync(Reached, "") })]);
        var surprises = new List<string>();
        foreach (var (route, method) in _routes.SelectMany(route => route.Methods.DefaultIfEmpty("PATCH"), ValueTuple.Create))
        {
            string path = Regex.Replace(route.Pattern.Replace("{**unknown}", "x/y"), "{.*?}", "mine");
            var context = new DefaultHttpContext { Request = { Method = method, Path = path, Host = new("localhost:8379") } };
            context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = path;
            if (pair is not null) context.Request.Headers.Authorization = "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(pair));
            prepare?.Invoke(context.Request);
            await serve(context);
            if (route.Needs == Unset || context.Response.StatusCode != (rights.Contains(route.Needs) ? Reached : refusal))
                surprises.Add($"{method} {path} ({route.Needs}): {context.Response.StatusCode}");
        }

        return surprises;
    }
}
