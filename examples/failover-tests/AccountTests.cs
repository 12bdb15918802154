using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Replicated;
using Akka.TestKit.Xunit2;
using Cluster.TestKit;
using Xunit;
using Xunit.Abstractions;

namespace FailoverTests;

/// <summary>Akka's TestKit needs its configuration in the constructor, so a fixture starts the nodes.</summary>
public sealed class ThreeNodes : IAsyncLifetime
{
    public TestCluster Store { get; private set; } = null!;

    public Config Config =>
        ConfigurationFactory.ParseString(Store.JournalConfig).WithFallback(ReplicatedPersistence.DefaultConfiguration());

    public async Task InitializeAsync() => Store = await TestCluster.StartAsync(nodes: 3);

    public async Task DisposeAsync() => await Store.DisposeAsync();
}

public sealed class AccountTests(ThreeNodes nodes, ITestOutputHelper output)
    : TestKit(nodes.Config, output: output), IClassFixture<ThreeNodes>
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task An_account_keeps_each_deposit_once_through_the_loss_of_the_leader()
    {
        var account = Sys.ActorOf(Props.Create(() => new Account("ada")));
        account.Tell(10, TestActor);
        await ExpectMsgAsync(10, Patience);

        var leader = await nodes.Store.LeaderAsync();
        await leader.KillAsync();
        account.Tell(5, TestActor);
        await ExpectMsgAsync(15, Patience);

        leader.Start();
        await nodes.Store.WaitUntilHealthyAsync();
        await account.GracefulStop(Patience);
        Sys.ActorOf(Props.Create(() => new Account("ada"))).Tell(0, TestActor);
        await ExpectMsgAsync(15, Patience);
    }
}
