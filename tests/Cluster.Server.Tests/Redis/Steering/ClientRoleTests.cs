using Cluster.Server.Redis.Steering;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Redis.Steering;

/// <summary>The rule of steering, against a model of the library over random layouts and broken connections.</summary>
public sealed class ClientRoleTests
{
    private static readonly ClientHabits Recommended = new(IsBusy: true, KeepAlive: 2000, Timeout: 2000, IsDeaf: false, HasProxy: true);
    private static readonly ClientHabits IdleWithDefaults = Recommended with { IsBusy = false, KeepAlive = 60_000, Timeout = 5000 };

    [Fact]
    public void A_client_with_the_recommended_options_never_lacks_a_primary_for_10_s_and_ends_with_one()
    {
        for (int seed = 0; seed < Loops.Of(2000); seed++)
        {
            var random = new Random(seed);
            var habits = Recommended with { IsBusy = random.Next(2) == 0, HasProxy = random.Next(2) == 0 };
            var model = AfterFailures(habits, random);
            Run(model, seconds: 60); // The library replaces a silent connection only after four timeouts.

            Assert.True(model.LongestWithoutPrimary < 10_000, $"seed {seed}: no primary for {model.LongestWithoutPrimary} ms");
            AssertOnePrimary(model, seed);
        }
    }

    [Fact]
    public void Any_client_that_can_be_steered_ends_with_one_primary_and_no_primary_closes_its_connection()
    {
        for (int seed = 0; seed < Loops.Of(500); seed++)
        {
            var random = new Random(seed);
            var habits = (random.Next(2) == 0 ? Recommended : IdleWithDefaults) with
            {
                IsBusy = random.Next(2) == 0, HasProxy = random.Next(2) == 0, IsDeaf = random.Next(4) == 0,
            };
            var model = AfterFailures(habits, random);
            // A client that ignores notices asks once a minute.
            Run(model, seconds: 200);
            int prompts = model.Prompts;
            Run(model, seconds: 120);

            Assert.True(model.ClosedPrimaries == 0, $"seed {seed}: a primary has closed its connection");
            Assert.True(model.Primaries.Any() == model.Reached.Any(), $"seed {seed}: no primary");
            Assert.True(model.Delivering.Any() == model.Reached.Any(), $"seed {seed}: no key events");
            // No node has proof of another when an idle client that ignores notices asks it.
            if (habits is { IsDeaf: true, KeepAlive: > 2000, IsBusy: false }) continue;
            Assert.True(model.Primaries.Count() <= 1, $"seed {seed}: {model.Primaries.Count()} primaries, {habits}");
            if (habits.IsDeaf) continue;
            AssertOnePrimary(model, seed);
            Assert.True(model.Prompts - prompts <= 2 * model.Reached.Count(), $"seed {seed}: {model.Prompts - prompts} prompts, {habits}");
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    public void The_only_address_of_a_client_never_says_replica_although_its_earlier_connections_stay_open(bool isBusy)
    {
        var random = new Random(1);
        var nodes = Nodes(5, random);
        var model = new ClientModel([nodes], Recommended with { IsBusy = isBusy }, random) { Leader = nodes[0] };
        for (int reset = 0; reset < 200; reset++)
        {
            Run(model, seconds: 2 + (3 * random.NextDouble()));
            if (random.Next(2) == 0) model.AskAll();
            Run(model, seconds: 0.4 * random.NextDouble());
            model.Break(Assert.Single(model.Primaries), clientNotices: true);
        }

        Assert.Equal(0, model.ReplicaAnswers);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void The_only_address_of_a_client_never_says_replica_however_soon_after_a_question_its_connection_is_closed(bool isBusy)
    {
        var random = new Random(1);
        var nodes = Nodes(3, random);
        var model = new ClientModel([nodes], IdleWithDefaults with { IsBusy = isBusy }, random) { Leader = nodes[0] };
        for (int close = 0; close < 500; close++)
        {
            Run(model, seconds: 2 * random.NextDouble());
            if (random.Next(2) == 0) model.AskAll();
            if (random.Next(4) == 0) model.Leader = nodes[random.Next(nodes.Length)];
            Run(model, seconds: 0.3 * random.NextDouble());
            model.Close(Assert.Single(model.Reached));
        }

        Assert.Equal(0, model.ReplicaAnswers);
    }

    [Fact]
    public void An_idle_client_with_default_options_has_one_primary_all_the_time_and_is_prompted_only_after_it_has_connected()
    {
        var random = new Random(1);
        var nodes = Nodes(3, random);
        var model = new ClientModel([.. nodes.Select(node => new[] { node })], IdleWithDefaults, random) { Leader = nodes[1] };
        Run(model, seconds: 0.35); // The followers answer after the leader's next tick.

        while (model.Now < 600_000)
        {
            Assert.Equal([nodes[1]], model.Primaries);
            model.Advance();
        }

        Assert.InRange(model.Prompts, 0, 2);
    }

    [Theory, InlineData(true, true), InlineData(false, true), InlineData(true, false), InlineData(false, false)]
    public void A_node_that_returns_is_a_replica_from_its_first_answer_on_although_it_has_the_lowest_id(bool isBusy, bool hasLeader)
    {
        var random = new Random(1);
        Guid[] nodes = [.. Nodes(3, random).Order()];
        var habits = IdleWithDefaults with { IsBusy = isBusy };
        var model = new ClientModel([.. nodes.Select(node => new[] { node })], habits, random);
        model.Leader = hasLeader ? nodes[1] : Guid.Empty;
        Run(model, seconds: 10);
        model.Unreachable.Add(nodes[0]);
        model.Kill(nodes[0]);
        Run(model, seconds: 10);

        model.Unreachable.Clear();

        while (model.Now < 30_000)
        {
            model.Advance();
            Assert.Equal([nodes[1]], model.Primaries);
        }

        Assert.Equal(3, model.Reached.Count());
    }

    [Fact]
    public void A_returning_node_that_had_to_say_primary_yields_to_the_earlier_one_although_it_has_the_lowest_id()
    {
        var random = new Random(1);
        Guid[] nodes = [.. Nodes(2, random).Order()];
        var model = new ClientModel([.. nodes.Select(node => new[] { node })], IdleWithDefaults, random);
        model.Unreachable.Add(nodes[0]);
        Run(model, seconds: 10);
        model.Unreachable.Clear();

        model.IgnoreNotices(milliseconds: 2500);
        Run(model, seconds: 2.4);
        Assert.Equal(nodes, model.Primaries);
        Run(model, seconds: 20);

        Assert.Equal([nodes[1]], model.Primaries);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_leader_that_was_paused_and_replaced_yields_within_5_s_although_the_client_has_default_options(bool isBusy)
    {
        for (int seed = 0; seed < Loops.Of(100); seed++)
        {
            var random = new Random(seed);
            var nodes = Nodes(3, random);
            var model = new ClientModel([.. nodes.Select(node => new[] { node })], IdleWithDefaults with { IsBusy = isBusy }, random);
            model.Leader = nodes[0];
            Run(model, seconds: 10);
            int pause = random.Next(1000, 4000);

            model.Pause(nodes[0], pause);
            Run(model, seconds: 0.8);
            model.Leader = nodes[1];
            Run(model, seconds: (pause / 1000.0) + 5);

            AssertOnePrimary(model, seed);
        }
    }

    [Theory, InlineData(60_000), InlineData(10_000)]
    public void The_leader_yields_to_a_follower_at_which_a_client_that_ignores_notices_is_busy_until_that_one_stops(int keepAlive)
    {
        for (int seed = 0; seed < Loops.Of(50); seed++)
        {
            var (model, nodes) = WithTwoPrimaries(IdleWithDefaults with { IsBusy = true, KeepAlive = keepAlive }, new Random(seed));
            for (long end = model.Now + 130_000; model.Now < end; model.Advance()) Assert.NotEmpty(model.Delivering);
            var primary = Assert.Single(model.Primaries);
            if (keepAlive == 60_000) Assert.Equal(nodes[0], primary);

            // Each node takes a tick to notice. The leader then closes its connection after six more, and answers on the next one.
            if (primary == nodes[0]) model.BeginStop(primary);
            Run(model, seconds: 2.5);

            Assert.Contains(nodes[1], model.Primaries);
            Assert.Equal(0, model.ClosedPrimaries);
        }
    }

    [Theory, InlineData(5), InlineData(12)]
    public void A_client_with_default_options_moves_to_a_new_leader_although_it_dropped_notices_while_a_follower_reconnected(int times)
    {
        for (int seed = 0; seed < Loops.Of(50); seed++)
        {
            var random = new Random(seed);
            var nodes = Nodes(3, random);
            var model = new ClientModel([.. nodes.Select(node => new[] { node })], IdleWithDefaults with { IsBusy = true }, random);
            model.Leader = nodes[0];
            Run(model, seconds: 10);
            for (int reconnect = 0; reconnect < times; reconnect++)
            {
                model.IgnoreNotices(milliseconds: 1500);
                model.Kill(nodes[2]);
                Run(model, seconds: 3 + random.NextDouble());
            }

            model.Leader = nodes[1];
            Run(model, seconds: 3);

            AssertOnePrimary(model, seed);
        }
    }

    [Theory, InlineData(5, 5), InlineData(100, 20)]
    public void A_client_that_hears_notices_again_moves_to_the_leader(int deafSeconds, int secondsToMove)
    {
        for (int seed = 0; seed < Loops.Of(50); seed++)
        {
            var random = new Random(seed);
            var nodes = Nodes(2, random);
            var model = new ClientModel([[nodes[0]], [nodes[1]]], IdleWithDefaults with { IsBusy = true }, random) { Leader = nodes[0] };
            Run(model, seconds: random.Next(6, 54));

            model.IgnoreNotices(1000 * deafSeconds);
            model.Leader = nodes[1];
            Run(model, deafSeconds);
            Assert.Contains(nodes[0], model.Primaries);
            Run(model, secondsToMove);

            AssertOnePrimary(model, seed);
        }
    }

    [Fact]
    public void A_client_that_ignores_notices_keeps_its_one_primary_although_its_own_questions_follow_some_notices()
    {
        for (int seed = 0; seed < Loops.Of(20); seed++)
        {
            var (model, nodes) = WithTwoPrimaries(IdleWithDefaults with { IsBusy = true }, new Random(seed));
            Run(model, seconds: 130);

            for (long end = model.Now + 600_000; model.Now < end; model.Advance()) Assert.Equal(nodes[0], Assert.Single(model.Primaries));
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_follower_claims_to_stay_only_after_8_s_and_not_for_a_silent_connection(bool hasWord)
    {
        var nodes = Nodes(2, new Random(1));
        var role = new ClientRole(nodes[0], openedAt: 0);
        role.Ask(0);
        role.Answer();

        for (long now = 1000; now < 30_000; now += 250)
        {
            role.Observe(now, lastWord: hasWord ? now : 0, nodes[1], [new NodeClaims(nodes[1], Claims.Connected | Claims.Primary)]);
            role.Tick();
            Assert.Equal(hasWord && now >= 9500, role.Claims.HasFlag(Claims.Stays));
        }
    }

    [Fact]
    public void An_idle_client_with_two_primaries_misses_no_key_event_and_gets_them_twice_for_at_most_2_s_a_minute()
    {
        for (int seed = 0; seed < Loops.Of(50); seed++)
        {
            var (model, _) = WithTwoPrimaries(IdleWithDefaults, new Random(seed));
            Run(model, seconds: 130);
            long twice = 0;

            for (long end = model.Now + 60_000; model.Now < end;)
            {
                long before = model.Now;
                model.Advance();
                Assert.NotEmpty(model.Delivering);
                if (model.Delivering.Count() > 1) twice += model.Now - before;
            }

            Assert.True(twice <= 2000, $"seed {seed}: twice for {twice} ms");
            Assert.Equal(0, model.ClosedPrimaries);
        }
    }

    /// <summary>The client ignores notices. It reaches the leader, which is the second node, later than the first.</summary>
    private static (ClientModel Model, Guid[] Nodes) WithTwoPrimaries(ClientHabits habits, Random random)
    {
        var nodes = Nodes(2, random);
        var model = new ClientModel([[nodes[0]], [nodes[1]]], habits with { IsDeaf = true }, random) { Leader = nodes[1] };
        model.Unreachable.Add(nodes[1]);
        Run(model, seconds: random.Next(6, 54));
        model.Unreachable.Clear();
        Run(model, seconds: 2);
        Assert.Equal(nodes, model.Primaries);
        return (model, nodes);
    }

    private static Guid[] Nodes(int count, Random random) =>
        [.. Enumerable.Range(0, count).Select(_ => new Guid(random.Next(), 0, 0, new byte[8]))];

    /// <summary>Each address leads to one node, or balances over several. Some nodes may have none.</summary>
    private static ClientModel AfterFailures(ClientHabits habits, Random random)
    {
        var nodes = Nodes(random.Next(1, 8), random);
        var named = nodes.Take(random.Next(1, nodes.Length + 1));
        Guid[][] addresses = [.. named.Chunk(random.Next(3) == 0 ? random.Next(1, 8) : 1)];
        var model = new ClientModel(addresses, habits, random) { Leader = AnyNode() };
        for (int failures = random.Next(12); failures > 0; failures--)
        {
            Run(model, seconds: 6 * random.NextDouble() * random.NextDouble());
            var node = AnyNode();
            if (random.Next(3) == 0) model.Unreachable.Add(node);
            if (random.Next(3) == 0) model.IgnoreNotices(random.Next(2000));
            switch (random.Next(6))
            {
                case 0: model.Leader = random.Next(4) == 0 ? null : node; break;
                case 1: model.Kill(node); break;
                case 2: model.Unreachable.Clear(); break;
                default: model.Break(node, clientNotices: random.Next(2) == 0); break;
            }
        }

        return model;

        Guid AnyNode() => nodes[random.Next(nodes.Length)];
    }

    private static void AssertSomePrimary(ClientModel model, int seed)
    {
        Assert.True(model.Primaries.Any() == model.Reached.Any(), $"seed {seed}: no primary");
        if (model.Leader is { } leader && model.Reached.Contains(leader))
            Assert.True(model.Primaries.Contains(leader), $"seed {seed}: the leader is no primary");
    }

    private static void AssertOnePrimary(ClientModel model, int seed)
    {
        AssertSomePrimary(model, seed);
        Assert.True(model.Primaries.Count() <= 1, $"seed {seed}: {model.Primaries.Count()} primaries");
    }

    private static void Run(ClientModel model, double seconds)
    {
        for (long end = model.Now + (long)(1000 * seconds); model.Now < end;) model.Advance();
    }
}
