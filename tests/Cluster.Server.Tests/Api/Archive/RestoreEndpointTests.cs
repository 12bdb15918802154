using System.Text.Json;
using Cluster.Archive.Verify;
using Cluster.Server.Api.Archive;
using Cluster.TestSupport;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Cluster.Server.Tests.Api.Archive;

/// <summary>A node of generation 1, whose archive so far holds only generation 0.</summary>
public sealed class RestoreEndpointTests
{
    [Fact]
    public async Task A_moment_before_an_unsafe_recovery_is_planned_in_the_older_generation()
    {
        Assert.Equal("[0]", (await GetAsync(e => e.PointsAsync, "")).GetProperty("olderGenerations").GetRawText());
        string moment = (await GetAsync(e => e.PointsAsync, "?generation=0")).GetProperty("fromMoment").GetString()!;
        var plan = await GetAsync(e => e.PlanAsync, $"?time={moment}");
        Assert.Equal((0, true), (plan.GetProperty("generation").GetInt32(), plan.GetProperty("possible").GetBoolean()));
        var named = await GetAsync(e => e.PlanAsync, $"?time={moment}&generation=1");
        Assert.Equal((1, false), (named.GetProperty("generation").GetInt32(), named.GetProperty("possible").GetBoolean()));
    }

    [Theory]
    [InlineData("7")]
    [InlineData("old")]
    public async Task An_unknown_generation_is_refused_with_those_that_exist(string named)
    {
        var answer = await GetAsync(e => e.VerifyAsync, $"?generation={named}", StatusCodes.Status400BadRequest);
        Assert.Equal($"generation={named}: expected 0 or 1", answer.GetProperty("error").GetString());
    }

    private static async Task<JsonElement> GetAsync(
        Func<RestoreEndpoint, RequestDelegate> route, string query, int status = StatusCodes.Status200OK)
    {
        string url = $"cluster.archive.url=\"{Repository.Path("tests/fixtures/archive-v1-clock-ahead")}\"";
        var root = new ArchiveRoot("", new Guid("7865e2f92a2e4edb973c0b7c0bb0f764"), 1);
        var endpoint = new RestoreEndpoint(SettingsLoader.Load([], [url], null).Settings.Archive!, root);
        using var body = new MemoryStream();
        var context = new DefaultHttpContext { Request = { QueryString = new QueryString(query) }, Response = { Body = body } };
        await route(endpoint)(context);
        Assert.Equal(status, context.Response.StatusCode);
        return JsonSerializer.Deserialize<JsonElement>(body.ToArray());
    }
}
