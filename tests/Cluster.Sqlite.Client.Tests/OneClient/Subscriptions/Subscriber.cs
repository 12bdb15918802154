using System.Diagnostics;
using Cluster.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>A running instance of an application with subscriptions.</summary>
internal sealed class Subscriber(Service service) : IAsyncDisposable
{
    public Service Service => service;

    public ClusterClient Client => service.Get<ClusterClient>();

    public static async Task<Subscriber> StartAsync(string connection, Action<ClusterClientBuilder> add)
    {
        var service = new Service(connection, (client, _) => add(client));
        await service.StartAsync();
        return new(service);
    }

    /// <summary>Polls until the value is the expected one. A failure shows the last one, and the instance's log.</summary>
    public async Task ReachesAsync<T>(T expected, Func<Task<T>> read)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (var clock = Stopwatch.StartNew(); await read() is var found && !Equals(expected, found); await timer.WaitForNextTickAsync())
        {
            if (clock.Elapsed > TestNode.Patience)
                Assert.Fail($"Expected {expected}, found {found}. {await HealthAsync()}\n{string.Join('\n', service.Lines.TakeLast(3))}");
        }
    }

    /// <summary>Waits until the status or the description of a subscription has the words.</summary>
    public Task ReportsAsync(string words) => ReachesAsync(true, async () => (await HealthAsync()).Contains(words));

    public Task RunsAsync() => ReportsAsync("Healthy: It runs");

    public Task RebuildAsync(string name) => service.Services.GetRequiredKeyedService<Subscription>(name).RebuildAsync();

    public async ValueTask DisposeAsync()
    {
        await service.StopAsync();
        service.Dispose();
    }

    public async Task<string> HealthAsync()
    {
        var report = await service.Get<HealthCheckService>().CheckHealthAsync(check => check.Name.Contains(":subscription:"));
        return string.Join("; ", report.Entries.Values.Select(check => $"{check.Status}: {check.Description}"));
    }
}
