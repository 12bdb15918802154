using System.Diagnostics;
using Akka;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Hosting;

public class ActorSystemRunnerTests
{
    [Fact]
    public async Task A_stop_ends_the_ActorSystem_although_no_node_confirms_the_leave()
    {
        var loaded = SettingsLoader.Load([], ["akka.remote.dot-netty.tcp.port=0"], null);
        var runner = new ActorSystemRunner(loaded.Settings, loaded.AkkaConfig, null, NullLoggerFactory.Instance, _ => { });
        var system = runner.Open();
        runner.Start();
        var never = new TaskCompletionSource<Done>();
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseClusterExiting, "unconfirmed", () => never.Task);

        await runner.StopAsync(TimeSpan.FromMilliseconds(100));
        Assert.True(system.WhenTerminated.IsCompleted);
    }

    [Fact]
    public async Task The_pause_doubles_with_each_ActorSystem_that_does_not_start()
    {
        var loaded = SettingsLoader.Load([], ["akka.remote.dot-netty.tcp.port=0"], null);
        var lastPause = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        var sinceFailure = new Stopwatch();
        int starts = 0;
        var runner = new ActorSystemRunner(loaded.Settings, loaded.AkkaConfig, null, NullLoggerFactory.Instance, _ =>
        {
            if (++starts == 6) lastPause.SetResult(sinceFailure.Elapsed);
            sinceFailure.Restart();
            if (starts is > 1 and < 6) throw new IOException("the node's actors did not start");
        });
        runner.Start();
        try
        {
            runner.Rebuild("a test asks for it");
            Assert.True(await lastPause.Task.WaitAsync(TimeSpan.FromSeconds(60)) > TimeSpan.FromMilliseconds(750));
        }
        finally
        {
            await runner.StopAsync(TimeSpan.FromSeconds(10));
        }
    }

    [Fact]
    public async Task A_failed_start_frees_the_port_for_the_next_ActorSystem()
    {
        var loaded = SettingsLoader.Load([], ["akka.remote.dot-netty.tcp.port=0"], null);
        loaded = loaded with { AkkaConfig = "akka.actor.provider = remote" + loaded.AkkaConfig };
        var third = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var ports = new List<int?>();
        var runner = new ActorSystemRunner(loaded.Settings, loaded.AkkaConfig, null, NullLoggerFactory.Instance, system =>
        {
            ports.Add(((ExtendedActorSystem)system).Provider.DefaultAddress.Port);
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
