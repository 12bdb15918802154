using Cluster.Node.Configuration;
using Cluster.Node.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Node.Tests.Hosting;

public class ActorSystemRunnerTests
{
    [Fact]
    public async Task A_failed_start_frees_the_port_for_the_next_ActorSystem()
    {
        var loaded = SettingsLoader.Load([], ["akka.remote.dot-netty.tcp.port=0"], null);
        loaded = loaded with { AkkaConfig = "akka.actor.provider = remote" + loaded.AkkaConfig };
        var third = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var ports = new List<int?>();
        var runner = new ActorSystemRunner(loaded.Settings, loaded.AkkaConfig, null, NullLoggerFactory.Instance, system =>
        {
            ports.Add(((Akka.Actor.ExtendedActorSystem)system).Provider.DefaultAddress.Port);
            if (ports.Count == 2) throw new IOException("the node's actors did not start");
            if (ports.Count == 3) third.SetResult();
        });
        runner.Start();
        try
        {
            runner.Rebuild("a test asks for it");
            await third.Task.WaitAsync(TimeSpan.FromSeconds(30));
            Assert.Single(ports.Distinct());
        }
        finally
        {
            await runner.StopAsync(TimeSpan.FromSeconds(10));
        }
    }
}
