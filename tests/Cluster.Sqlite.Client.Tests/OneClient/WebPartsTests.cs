using System.Text.Json;
using Cluster.Client;
using Cluster.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Cluster.Sqlite.Client.Tests.OneClient;

[Collection(nameof(SecuredNode)), Trait("Tier", "2")]
public sealed class WebPartsTests(SecuredNode node)
{
    [Fact]
    public async Task Two_instances_share_both_caches_their_keys_and_their_hubs_over_TLS_as_a_user_with_one_prefix()
    {
        await node.GrantAsync("web", "~web:* ~_cluster_data-protection-keys &web:* +@all -@dangerous +info");
        await using WebApplication first = await StartAsync("first"), second = await StartAsync("second");

        await Get<IDistributedCache>(first).SetStringAsync("session", "ada");
        Assert.Equal("ada", await Get<IDistributedCache>(second).GetStringAsync("session"));

        await Get<HybridCache>(first).SetAsync("price", 7);
        Assert.Equal(7, await Get<HybridCache>(second).GetOrCreateAsync("price", _ => ValueTask.FromResult(0)));

        using var http = new HttpClient { DefaultRequestHeaders = { Host = "shop" } };
        Assert.Equal("first", await http.GetStringAsync(first.Urls.Single()));
        await using var admin = new ClusterClient(node.ConnectionOf("admin"));
        await using var redis = await admin.ConnectRedisAsync();
        await TestNode.UntilAsync(() => redis.GetDatabase().KeyExists("web:__MSOCT_pages"));
        Assert.Equal("first", await http.GetStringAsync(second.Urls.Single()));
        await Get<IOutputCacheStore>(first).EvictByTagAsync("pages", default);
        await TestNode.UntilAsync(() => !redis.GetDatabase().KeyExists("web:__MSOCT_pages"));
        Assert.Equal("second", await http.GetStringAsync(second.Urls.Single()));

        string cookie = first.Services.GetDataProtector("cookies").Protect("ada");
        Assert.Equal("ada", second.Services.GetDataProtector("cookies").Unprotect(cookie));
        Assert.Equal(1, await redis.GetDatabase().ListLengthAsync("_cluster_data-protection-keys"));

        var heard = new TaskCompletionSource<string>();
        await using var browser = new HubConnectionBuilder().WithUrl($"{second.Urls.Single()}/chat").Build();
        browser.On<string>("said", heard.SetResult);
        await browser.StartAsync();
        await browser.InvokeAsync(nameof(Chat.Join), "room");
        await Get<IHubContext<Chat>>(first).Clients.Group("room").SendAsync("said", "hello");
        Assert.Equal("hello", await heard.Task.WaitAsync(TestNode.Patience));

        var health = await Get<HealthCheckService>(first).CheckHealthAsync();
        Assert.Equal(("store:redis", HealthStatus.Healthy), (health.Entries.Keys.Single(), health.Status));
        Assert.Null(first.Services.GetService<IConnectionMultiplexer>());
    }

    [Fact]
    public void Only_the_package_for_ASP_NET_Core_brings_Microsofts_packages_and_that_framework()
    {
        Assert.Equal(5, WebPartsOf("Cluster.Client.AspNetCore").Count(name => name.Contains("Redis") || name.Contains("Hybrid")));
        Assert.Contains("Microsoft.AspNetCore.App", WebPartsOf("Cluster.Client.AspNetCore"));
        Assert.All(["", ".EntityFrameworkCore", ".Journal"], part => Assert.Empty(WebPartsOf($"Cluster.Client{part}")));

        // What a restore has resolved is what an application with that package ships.
        static IEnumerable<string> WebPartsOf(string project)
        {
            var assets = JsonElement.Parse(Repository.Text("artifacts", "obj", project, "project.assets.json"));
            var framework = assets.GetProperty("project").GetProperty("frameworks").EnumerateObject().Single().Value;
            return assets.GetProperty("libraries").EnumerateObject().Concat(framework.GetProperty("frameworkReferences").EnumerateObject())
                .Select(part => part.Name)
                .Where(name => name.Contains("Microsoft.AspNetCore") || name.Contains("Caching.Hybrid") || name.Contains("Caching.Stack"));
        }
    }

    private static T Get<T>(WebApplication app) where T : notnull => app.Services.GetRequiredService<T>();

    private async Task<WebApplication> StartAsync(string name)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Configuration["ConnectionStrings:store"] = node.ConnectionOf("web");
        builder.AddClusterClient("store").AddHybridCache("web:").AddOutputCache("web:").AddDataProtectionKeys().AddSignalRBackplane("web:");
        var app = builder.Build();
        app.UseOutputCache();
        app.MapGet("/", () => name).CacheOutput(policy => policy.Expire(TimeSpan.FromHours(1)).Tag("pages"));
        app.MapHub<Chat>("/chat");
        await app.StartAsync();
        return app;
    }

    internal sealed class Chat : Hub
    {
        public Task Join(string group) => Groups.AddToGroupAsync(Context.ConnectionId, group);
    }
}
