using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Cluster.TestSupport;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;

namespace Cluster.Aspire.Tests;

public sealed class AppHostTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(8));

    [Fact]
    public async Task The_example_keeps_counting_while_a_node_is_stopped_and_in_the_next_run()
    {
        long count;
        await using (var app = await StartExampleAsync())
        {
            var store = await app.ResourceNotifications.WaitForResourceHealthyAsync("store", _patience.Token);
            using var http = new HttpClient();
            Assert.Contains("<html", await http.GetStringAsync(
                store.Snapshot.Urls.Single(url => url.DisplayProperties.DisplayName == "Console").Url));
            await app.ResourceNotifications.WaitForResourceHealthyAsync("store-1", _patience.Token);
            long first = await VisitAsync(app);
            await StopAsync(app, "store-1");
            count = await VisitAsync(app);
            Assert.True(count > first);
            await StopAsync(app, "store-2");
            await app.ResourceNotifications.WaitForResourceAsync(
                "store", change => change.Snapshot.HealthStatus == HealthStatus.Unhealthy, _patience.Token);
        }

        await using var again = await StartExampleAsync();
        Assert.True(await VisitAsync(again) > count);
    }

    [Fact]
    public async Task One_node_takes_the_settings()
    {
        await using var builder = await CreateEmptyAsync();
        var store = builder.AddCluster("one").WithDataDirectory(_folder.Path).WithSetting("cluster.sqlite.databases", "[shop]");
        Assert.Throws<ArgumentException>(() => store.WithSetting("cluster.resp.port", "1"));
        await using var app = await builder.BuildAsync();
        await app.StartAsync(_patience.Token);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("one", _patience.Token);
        using var http = new HttpClient();
        string? address = await store.Resource.HttpAddresses.GetValueAsync(_patience.Token);
        Assert.Contains("shop", await http.GetStringAsync($"http://{address}/api/sqlite"));
        string? forRedis = await store.Resource.ConnectionStringExpression.GetValueAsync(_patience.Token);
        Assert.Equal(
            $"Hosts={forRedis!.Split(',')[0]}:{address!.Split(':')[1]}",
            await store.Resource.ClientConnectionString.GetValueAsync(_patience.Token));
    }

    [Fact]
    public async Task The_folder_of_a_larger_cluster_is_refused()
    {
        Directory.CreateDirectory(Path.Combine(_folder.Path, "node-2"));
        var refusal = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            await using var builder = await CreateEmptyAsync();
            builder.AddCluster("one").WithDataDirectory(_folder.Path);
            await using var app = await builder.BuildAsync();
            await app.StartAsync(_patience.Token);
        });
        Assert.Contains("more nodes than 1", refusal.Message);
    }

    public void Dispose()
    {
        _patience.Dispose();
        _folder.Dispose();
    }

    private static async Task<IDistributedApplicationTestingBuilder> CreateEmptyAsync()
    {
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>();
        builder.Resources.Clear();
        return builder;
    }

    private async Task<DistributedApplication> StartExampleAsync()
    {
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>();
        builder.CreateResourceBuilder<ClusterResource>("store").WithDataDirectory(_folder.Path);
        var app = await builder.BuildAsync();
        await app.StartAsync(_patience.Token);
        return app;
    }

    private async Task StopAsync(DistributedApplication app, string node)
    {
        Assert.True((await app.ResourceCommands.ExecuteCommandAsync(node, KnownResourceCommands.StopCommand)).Success);
        await app.ResourceNotifications.WaitForResourceAsync(node, KnownResourceStates.TerminalStates, _patience.Token);
    }

    /// <summary>A visit fails until the client has moved to another node.</summary>
    private async Task<long> VisitAsync(DistributedApplication app)
    {
        await app.ResourceNotifications.WaitForResourceHealthyAsync("visits", _patience.Token);
        using var http = app.CreateHttpClient("visits");
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (true)
        {
            using var reply = await http.GetAsync("/", _patience.Token);
            if (reply.IsSuccessStatusCode) return long.Parse(await reply.Content.ReadAsStringAsync());
            await timer.WaitForNextTickAsync(_patience.Token);
        }
    }
}
