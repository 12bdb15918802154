using Akka.Hosting;
using Cluster.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Cluster.Journal.Tests.Embedded;

/// <summary>Instances with embedded nodes come and go. Each finds the first node through Akka.Discovery.</summary>
[Collection(nameof(SharedNode))]
public sealed class InstanceTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<IHost> _hosts = [];
    private readonly int _ports = Ports.TakeRange(5);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => ((IAsyncDisposable)host).DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_founder_leaves_by_a_call_and_its_folder_joins_again_but_the_last_node_stays()
    {
        var (first, second) = (await StartAsync(0), await StartAsync(1));
        await (await RecoverAsync(first)).PersistAsync("kept");
        await first.LeaveJournalAsync().WaitAsync(Client.Patience);
        await first.WaitForShutdownAsync().WaitAsync(Client.Patience);
        Assert.Equal(1, await CountNodesAsync(second));
        await Assert.ThrowsAsync<ClusterNodeException>(() => NodeOf(second).LeaveAsync());

        first = await StartAsync(0);
        await NodeOf(second).LeaveAsync().WaitAsync(Client.Patience);
        Assert.Equal(["kept"], (await RecoverAsync(first)).Events);
    }

    [Fact, Trait("Tier", "3")]
    public async Task Of_instances_that_stop_together_only_the_spare_ones_leave()
    {
        var first = await StartAsync(0);
        var others = await Task.WhenAll(Enumerable.Range(1, 4).Select(StartAsync));
        await (await RecoverAsync(first)).PersistAsync("before");
        await Task.WhenAll(others[1..].Select(host => host.StopAsync()));
        Assert.Equal(3, await CountNodesAsync(first));
        await (await RecoverAsync(first)).PersistAsync("after");
        Assert.Equal(["before", "after"], (await RecoverAsync(others[0])).Events);
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_restart_keeps_the_node_and_ends_a_handover_that_was_cut_short()
    {
        await StartAsync(0);
        var host = (await Task.WhenAll(StartAsync(1), StartAsync(2)))[1];
        string? id = await NodeOf(host).CallAsync("CLUSTER MYID");
        await host.StopAsync();
        host = await StartAsync(2);
        await host.LeaveJournalAsync().WaitAsync(Client.Patience);
        await NodeOf(host).DisposeAsync();
        host = await StartAsync(2);
        Assert.Equal(id, await NodeOf(host).CallAsync("CLUSTER MYID"));
        Assert.Matches("duty=serving.* replicas=[1-9]", await NodeOf(host).CallAsync("CLUSTER PLACEMENT n2"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_instance_without_seed_nodes_resumes_its_journal_but_creates_one_only_if_it_is_told_to()
    {
        var refusal = await Assert.ThrowsAsync<ClusterNodeException>(() => RunAsync());
        Assert.Contains("SeedNodes", refusal.Message);
        await RunAsync("BootstrapExpect=1");
        await RunAsync();

        async Task RunAsync(params string[] more)
        {
            string[] options = [$"DataDirectory={_folder.Path}", "Port=0", "HttpPort=0", $"RemotingPort={_ports}", .. more];
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddJournalNode(new ConfigurationBuilder().AddCommandLine(options).Build());
            using var host = builder.Build();
            await host.StartAsync().WaitAsync(Client.Patience);
            await host.StopAsync();
        }
    }

    private static ClusterNode NodeOf(IHost host) => host.Services.GetRequiredService<ClusterNode>();

    private static Task<Recorder.Handle> RecoverAsync(IHost host) =>
        Application.RecoverAsync(host.Services.GetRequiredService<ActorSystem>(), "a");

    private static async Task<int> CountNodesAsync(IHost host) =>
        (await NodeOf(host).RepliesAsync("CLUSTER PLACEMENT")).Split("duty=").Length - 1;

    private async Task<IHost> StartAsync(int place)
    {
        string[] options =
        [
            $"NodeName=n{place}", $"DataDirectory={_folder.Path}/{place}", "Port=0", "HttpPort=0", $"RemotingPort={_ports + place}",
            $"BootstrapExpect={(place == 0 ? 1 : 0)}", "DiscoveryService=store", "LeaveOnShutdown=true", "HealthAwaitsReplicas=true",
        ];
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = Client.Patience);
        builder.Services.AddJournalNode(new ConfigurationBuilder().AddCommandLine(options).Build());
        builder.Services.AddAkka("test", akka => akka.WithReplicatedPersistence().AddHocon(
            $$"""akka { loglevel = OFF, discovery { method = config, config.services.store.endpoints = ["127.0.0.1:{{_ports}}"] } }""",
            HoconAddMode.Prepend));
        var host = builder.Build();
        lock (_hosts) _hosts.Add(host);
        await host.StartAsync().WaitAsync(Client.Patience);
        var health = host.Services.GetRequiredService<HealthCheckService>();
        await Client.EventuallyAsync(async () => Assert.Null((await health.CheckHealthAsync()).Entries["cluster"].Description));
        return host;
    }
}
