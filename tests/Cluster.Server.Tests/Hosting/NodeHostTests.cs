using System.Net;
using Akka.Configuration;
using Akka.Dispatch;
using Cluster.Server.Control.Health;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Hosting;

public class NodeHostTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task A_node_whose_shards_lead_before_it_has_published_a_topology_waits_for_that_and_stops_in_order()
    {
        using var folder = new TemporaryFolder();
        string file = folder.File("node.conf", $$"""
            cluster { resp.port = 0, http.port = 0 }
            akka.remote.dot-netty.tcp.port = 0
            akka.actor.deployment."/node/topology".dispatcher = akka.actor.held
            akka.actor.held { type = Dispatcher, executor = "{{typeof(HeldTurns).AssemblyQualifiedName}}" }
            """);
        var loaded = SettingsLoader.Load([file], [], Path.Combine(folder.Path, "data"));
        await using var node = new NodeHost(loaded, TextWriter.Null, NullLoggerFactory.Instance);
        try
        {
            await node.StartAsync();
            Assert.True(SpinWait.SpinUntil(() => KnowsAllLeaders(node), Patience));
            using var client = new HttpClient();
            using var health = await client.GetAsync($"http://{node.Context!.Contact.Self.Http}/health/ready");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, health.StatusCode);
            Assert.Null(node.Context.Topology);
        }
        finally
        {
            HeldTurns.Release.SetResult();
        }

        await node.Ready.WaitAsync(Patience);
        Assert.NotNull(node.Context.Topology);
    }

    private static bool KnowsAllLeaders(NodeHost node) =>
        node.Context is { Shards: { } shards } context && new ShardAvailability(context, shards.Directory).KnowsAllLeaders;

    /// <summary>Its actors run only after the release, as on a machine that is too busy for them.</summary>
    private sealed class HeldTurns(Config config, IDispatcherPrerequisites prerequisites)
        : ExecutorServiceConfigurator(config, prerequisites)
    {
        public static TaskCompletionSource Release { get; } = new();

        public override ExecutorService Produce(string id) => new Executor(id);

        private sealed class Executor(string id) : ExecutorService(id)
        {
            public override void Execute(IRunnable run) => Release.Task.ContinueWith(_ => run.Run(), TaskScheduler.Default);

            public override void Shutdown()
            {
            }
        }
    }
}
