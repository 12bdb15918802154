using ClusterConnections;

namespace Cluster.Sqlite.Client.Tests;

public sealed class FailoverTests
{
    private static readonly Uri A = new("http://a/"), B = new("http://b/"), C = new("http://c/");

    private readonly NodeRing _ring = new([A, B, C]);

    [Fact]
    public async Task A_round_tries_each_node_once_from_the_current_one_although_other_calls_move_the_ring()
    {
        _ring.Failed(A);
        var round = _ring.TryEachOnce();
        var tried = new List<Uri>();
        do
        {
            tried.Add(round.Node);
            _ring.Failed(_ring.Current);
        }
        while (await round.TryNextNodeAsync(default));
        Assert.Equal([B, C, A], tried);
    }

    [Fact]
    public async Task Calls_that_fail_at_the_same_node_move_the_ring_once()
    {
        Failover[] calls = [.. Enumerable.Range(0, 5).Select(_ => _ring.RetryFor(TimeSpan.FromHours(1), _ => TimeSpan.Zero))];
        foreach (var call in calls) Assert.True(await call.TryNextNodeAsync(default));
        Assert.All(calls, call => Assert.Equal(B, call.Node));
    }

    [Fact]
    public async Task A_call_without_time_gives_up_and_the_next_call_begins_at_another_node()
    {
        var call = _ring.RetryFor(TimeSpan.Zero, _ => TimeSpan.Zero);
        Assert.False(await call.TryNextNodeAsync(default));
        Assert.Equal((A, B), (call.Node, _ring.Current));
    }

    [Fact]
    public async Task A_failure_of_a_chosen_node_leaves_the_current_one_in_place()
    {
        Assert.False(await _ring.TryEachOnce(only: C).TryNextNodeAsync(default));
        Assert.Equal(A, _ring.Current);
    }
}
