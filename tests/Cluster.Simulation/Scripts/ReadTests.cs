using Cluster.Actors.Peers;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.Clients;
using Cluster.Simulation.World;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Simulation.Scripts;

public sealed class ReadTests(ITestOutputHelper output)
{
    public static TheoryData<string> Bugs => [.. ReadCases.ByBug.Keys];

    [Theory, MemberData(nameof(Bugs)), Trait("Guarantee", "G16")]
    public void A_case_passes_its_checks_and_fails_them_with_its_planted_bug(string bug)
    {
        for (int seed = 1; seed <= Loops.Of(3); seed++)
            SimulatedWorld.Run(ReadCases.ByBug[bug] with { Seed = (ulong)seed });

        var found = BugHunt.Find(bug, seedsMax: 10);

        Assert.NotNull(found);
        output.WriteLine(found.Message);
        Assert.Null(found.InnerException); // A check has found it, and not a step of the script.
    }

    [Theory, Trait("Guarantee", "G16")]
    [InlineData(ReadMode.Quorum, false)]
    [InlineData(ReadMode.Lease, true)]
    internal void A_frozen_clock_makes_a_read_stale_only_under_a_lease(ReadMode reads, bool isStale) =>
        Script.Run(ReadCases.Quorum with { Reads = reads }, script =>
            Assert.Equal(isStale, new ReadCases(script).AfterFreeze(OperationKind.Get).Result == 0));

    [Theory]
    [InlineData(0, PeerItemKind.ReadQuestion)]
    [InlineData(long.MaxValue, PeerItemKind.PullAnswer)]
    internal void A_read_asks_the_other_voter_soon_when_the_one_that_it_asked_is_silent(long levelRaisedAt, PeerItemKind question) =>
        Script.Run(ReadCases.Quorum with { LevelRaisedAt = levelRaisedAt }, script =>
        {
            var (world, leader) = (script.World, script.Leader.Node);
            var key = world.Clients.NewKey(0, KeyWorkload.Register);
            script.Execute(leader, key, OperationKind.Get)();
            script.Pass(5_000);
            List<int> asked = [];
            world.Network.Drops = packet =>
            {
                if (packet.Kind == question)
                    asked.Add(packet.To.Index);
                return asked.Count > 0 && packet.From.Index == asked[0];
            };

            long began = world.Loop.Now;
            script.Execute(leader, key, OperationKind.Get)();

            Assert.InRange(world.Loop.Now - began, 0, 50_000);
            Assert.Equal(2, asked.Distinct().Count());
        });

    [Fact]
    public void The_shard_confirms_a_read_whose_questions_are_all_lost() => Script.Run(ReadCases.Quorum, static script =>
    {
        var (world, leader) = (script.World, script.Leader.Node);
        world.Network.Drops = static packet => packet.Kind == PeerItemKind.ReadQuestion;
        long began = world.Loop.Now;

        script.Execute(leader, world.Clients.NewKey(0, KeyWorkload.Register), OperationKind.Get)();

        Assert.InRange(world.Loop.Now - began, 0, DrawnSettings.ElectionTimeoutMicros + 150_000);
        Assert.Same(leader, script.Leader.Node);
    });
}
