using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Cluster.Hosting.Tests;

public sealed class AddClusterTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly ConcurrentQueue<string> _log = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_node_follows_the_host_and_reports_to_its_log_and_health_checks()
    {
        using var host = Build(options => options.NodeName = "worker");
        var node = host.Services.GetRequiredService<ClusterNode>();
        Assert.Throws<InvalidOperationException>(() => node.Endpoint);
        Assert.Equal(HealthStatus.Unhealthy, (await HealthAsync(host)).Status);
        await host.StartAsync();
        Assert.Equal("+OK", await node.CallAsync("SET a 1"));
        Assert.Equal(HealthStatus.Healthy, (await HealthAsync(host)).Status);
        await host.StopAsync();
        Assert.Equal("stopped", (await HealthAsync(host)).Description);
        Assert.Contains("Cluster.node: stopping", _log);
        Assert.DoesNotContain(_log, line => line.Contains("Now listening", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_host_that_does_not_wait_starts_unhealthy_while_the_seed_is_unreachable()
    {
        using var seed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        seed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using var host = Build(options =>
        {
            options.WaitUntilReady = false;
            options.SeedNodes.Add($"akka.tcp://cluster@{seed.LocalEndPoint}");
        });
        await host.StartAsync().WaitAsync(Client.Patience);
        Assert.Equal(HealthStatus.Unhealthy, (await HealthAsync(host)).Status);
    }

    [Fact]
    public async Task A_node_that_the_cluster_refuses_stops_alone_and_the_health_check_says_why()
    {
        await using var first = await ClusterNode.StartAsync(options => options.NodeName = "twin");
        using var host = Build(options =>
        {
            options.WaitUntilReady = false;
            options.NodeName = "twin";
            options.SeedNodes.Add(first.SeedAddress);
        });
        await host.StartAsync();
        var node = host.Services.GetRequiredService<ClusterNode>();
        await Assert.ThrowsAsync<ClusterNodeException>(() => node.WaitUntilReadyAsync().WaitAsync(Client.Patience));
        Assert.Contains("twin", (await HealthAsync(host)).Description);
        Assert.False(host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
    }

    private IHost Build(Action<ClusterOptions> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(new Recorder(_log, ""));
        builder.Services.AddCluster(o => (o.DataDirectory, o.Port, o.HttpPort, o.RemotingPort) = (_folder.Path, 0, 0, 0));
        builder.Services.AddCluster(configure);
        return builder.Build();
    }

    private static async Task<HealthReportEntry> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["cluster"];

    internal sealed class Recorder(ConcurrentQueue<string> lines, string category) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => new Recorder(lines, categoryName);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel level) => true;

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> formatter) =>
            lines.Enqueue($"{category}: {formatter(state, error)}");

        public void Dispose() => lines.Clear();
    }
}
