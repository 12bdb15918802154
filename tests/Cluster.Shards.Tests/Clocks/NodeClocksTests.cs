using System.Collections.Immutable;
using Cluster.Shards.Clocks;
using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Shards.Tests.Clocks;

public sealed class NodeClocksTests
{
    private const long Second = 1_000_000;
    private const long Step = 100_000;
    private readonly List<Machine> _machines = [];
    private readonly PriorityQueue<Action, long> _line = new();
    private long _true = new HybridClock(new ManualTimeProvider()).Now;
    private long _delay;
    private int _processes;

    public static TheoryData<int> Seconds => [60, -60, 3600, -3600, 365 * 86400, -365 * 86400];

    [Theory]
    [MemberData(nameof(Seconds))]
    public void One_wrong_clock_after_a_power_cut_moves_no_time(int seconds)
    {
        var nodes = Form(3);
        nodes.ForEach(Stop);
        nodes[0].Time.Leap(TimeSpan.FromSeconds(seconds));
        Start(nodes[0], reboot: true);
        Start(nodes[1], reboot: true);
        Run(5);
        Assert.False(nodes[0].Clocks!.IsAgreed || nodes[1].Clocks!.IsAgreed);
        Start(nodes[2], reboot: true);
        Run(3);
        AssertTimes(0, 0);
        Assert.Equal([true, false, false], nodes.Select(node => node.Clocks!.IsWrong));
        nodes[0].Time.Leap(TimeSpan.FromSeconds(-seconds));
        Run(1);
        Assert.False(nodes[0].Clocks!.IsWrong);
        AssertTimes(0, 0);
    }

    [Theory]
    [MemberData(nameof(Seconds))]
    public void A_leap_of_all_clocks_moves_the_time_of_day_alone(int seconds)
    {
        var nodes = Form(3);
        nodes.ForEach(node => node.Time.Leap(TimeSpan.FromSeconds(seconds)));
        Run(3);
        AssertTimes(0, seconds);
        nodes.ForEach(node => node.Time.Leap(TimeSpan.FromSeconds(-seconds)));
        Run(3);
        AssertTimes(0, 0);
    }

    [Theory]
    [MemberData(nameof(Seconds))]
    public void A_single_node_that_restarts_with_a_wrong_clock_keeps_cluster_time(int seconds)
    {
        var node = Form(1)[0];
        Stop(node);
        Run(10);
        node.Time.Leap(TimeSpan.FromSeconds(seconds));
        Start(node, reboot: false);
        AssertTimes(0, seconds);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_single_node_that_boots_a_year_behind_and_is_set_right_keeps_cluster_time(bool reboot)
    {
        var node = Form(1)[0];
        foreach (int days in new[] { -365, 365 })
        {
            Stop(node);
            node.Time.Leap(TimeSpan.FromDays(days));
            Start(node, reboot || days < 0);
            Run(1);
            AssertTimes(0, Math.Min(0, days * 86400));
        }
    }

    [Fact]
    public void Two_wrong_meta_voters_that_boot_first_wait_for_the_other_nodes()
    {
        var nodes = Form(5);
        nodes.ForEach(Stop);
        nodes[..2].ForEach(node => node.Time.Leap(TimeSpan.FromHours(1)));
        nodes[..2].ForEach(node => Start(node, reboot: true));
        Run(15);
        nodes[2..].ForEach(node => Start(node, reboot: true));
        Run(3);
        AssertTimes(0, 0);
    }

    [Fact]
    public void A_majority_of_the_meta_voters_starts_if_the_other_nodes_stay_away()
    {
        var nodes = Form(5);
        nodes.ForEach(Stop);
        nodes[..2].ForEach(node => Start(node, reboot: true));
        Run(21);
        Assert.All(nodes[..2], node => Assert.True(node.Clocks!.IsAgreed));
    }

    [Fact]
    public void Slow_first_round_trips_do_not_let_a_wrong_clock_set_the_time()
    {
        var nodes = Form(3);
        nodes.ForEach(Stop);
        nodes[0].Time.Leap(TimeSpan.FromSeconds(2));
        _delay = 2 * Second;
        nodes.ForEach(node => Start(node, reboot: true));
        Run(6);
        Assert.False(nodes[0].Clocks!.IsAgreed);
        _delay = 0;
        Run(5);
        AssertTimes(0, 0);
    }

    [Fact]
    public void A_clock_is_wrong_only_if_a_majority_differs_from_it()
    {
        var nodes = Form(4);
        nodes[1].Time.Leap(TimeSpan.FromMilliseconds(400));
        nodes[2].Time.Leap(TimeSpan.FromMilliseconds(800));
        nodes[3].Time.Leap(TimeSpan.FromHours(1));
        Run(5);
        Assert.Equal([false, false, false, true], nodes.Select(node => node.Clocks!.IsWrong));
    }

    [Fact]
    public void A_slow_line_raises_no_alarm_and_moves_no_time()
    {
        var nodes = Form(3);
        _delay = 2 * Second;
        Stop(nodes[0]);
        Start(nodes[0], reboot: true);
        for (int i = 0; i < 60; i++)
        {
            Run(1);
            Assert.All(nodes, node => Assert.Equal(ClockVerdict.Trusted, node.Clocks!.Verdict));
            Assert.Equal(0, nodes[1].Clocks!.SkewOf(nodes[2].Id));
        }

        AssertTimes(0, 0);
    }

    [Fact]
    public void A_node_whose_steady_clock_stood_still_takes_the_time_of_its_peers()
    {
        var nodes = Form(3);
        _machines.Remove(nodes[0]);
        Run(60);
        nodes[0].Time.Leap(TimeSpan.FromSeconds(60));
        _machines.Add(nodes[0]);
        Run(3);
        AssertTimes(0, 0);
    }

    [Fact]
    public void A_node_without_a_majority_trusts_its_own_clock_only_if_configured_to()
    {
        var nodes = Form(3);
        nodes.ForEach(Stop);
        foreach (bool trusts in new[] { false, true })
        {
            Start(nodes[0], reboot: true, trusts);
            Run(3);
            Assert.Equal(trusts, nodes[0].Clocks!.IsAgreed);
        }
    }

    [Fact]
    public void A_clock_record_stands_in_for_a_lost_state_file()
    {
        var node = Form(1)[0];
        node.Clocks!.Restore(new ClockRecord { Epoch = 1, ExpiryOffset = -3600 * Second }, _true - 3610 * Second);
        AssertTimes(-3600, 0);
    }

    [Fact]
    public void Every_node_makes_sessions_younger_than_one_created_in_the_future()
    {
        var nodes = Form(3);
        long birth = _true + 3600 * Second;
        nodes[0].Clocks!.Hybrid.ObserveBirth(birth);
        Run(1);
        Assert.All(nodes, node => Assert.True(node.Clocks!.Hybrid.NextBirth() > birth));
        AssertTimes(0, 0);
    }

    private void AssertTimes(long clusterSeconds, long daySeconds) => Assert.All(_machines, node =>
    {
        Assert.True(node.Clocks!.IsAgreed);
        var clock = node.Clocks.Hybrid;
        Assert.InRange(clock.Now - _true - clusterSeconds * Second, -Step, Step);
        Assert.InRange(clock.ToTimeOfDay(clock.Now) - _true - daySeconds * Second, -Step, Step);
    });

    private List<Machine> Form(int nodes)
    {
        _machines.AddRange(Enumerable.Range(0, nodes).Select(_ => new Machine()));
        _machines.ForEach(node => Start(node, reboot: true));
        Run(3);
        return [.. _machines];
    }

    private static void Stop(Machine node) => (node.Saved, node.Clocks) = (node.Clocks!.State(node.Boot), null);

    private void Start(Machine node, bool reboot, bool trusts = false)
    {
        if (reboot) node.Boot = Guid.NewGuid();
        node.Clocks = new NodeClocks(new HybridClock(node.Time), ++_processes) { TrustsOwnClock = trusts };
        if (node.Saved is { } saved) node.Clocks.Restore(saved, node.Boot);
        ImmutableArray<Guid> all = [.. _machines.Select(machine => machine.Id)];
        node.Clocks.SetNodes(node.Id, all, [.. all.Take(3)]);
    }

    private void Run(int seconds)
    {
        for (long end = _true + seconds * Second; _true < end;)
        {
            _true += Step;
            _machines.ForEach(node => node.Time.Advance(TimeSpan.FromMicroseconds(Step)));
            foreach (var from in _machines.Where(node => node.Clocks is not null))
            {
                from.Clocks!.Tick();
                foreach (var to in _machines.Where(node => node != from))
                {
                    var reading = from.Clocks.ReadingFor(to.Id);
                    _line.Enqueue(() => to.Clocks?.Heard(from.Id, reading), _true + _delay);
                }
            }

            while (_line.TryPeek(out _, out long at) && at <= _true) _line.Dequeue()();
        }
    }

    private sealed class Machine
    {
        public Guid Id { get; } = Guid.NewGuid();

        public ManualTimeProvider Time { get; } = new();

        public Guid Boot { get; set; }

        public NodeClocks? Clocks { get; set; }

        public ClockState? Saved { get; set; }
    }
}
