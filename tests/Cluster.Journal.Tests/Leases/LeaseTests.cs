using Akka.Coordination;
using Akka.Persistence.Replicated.Leases;
using Cluster.TestSupport.Storage;

namespace Cluster.Journal.Tests.Leases;

[Collection(nameof(SharedNode))]
public class LeaseTests(SharedNode shared)
{
    [Fact]
    public void A_tenure_runs_out_during_a_suspend_and_gains_nothing_from_a_clock_that_is_set_back()
    {
        var (clock, hour) = (new ManualTimeProvider(), TimeSpan.FromHours(1));
        var tenure = new Tenure(3 * hour, null, clock);
        clock.Advance(hour);
        clock.Leap(-hour);
        Assert.Equal(2 * hour, tenure.Left);
        clock.Leap(3 * hour);
        Assert.Equal(TimeSpan.Zero, tenure.Left);
        clock.Leap(-3 * hour);
        tenure.Extend(tenure.Now);
        Assert.Equal(TimeSpan.Zero, tenure.Left);
        Assert.True(tenure.End());
    }

    [Fact]
    public async Task One_of_many_owners_gets_the_lease_until_it_releases_it()
    {
        await using var app = shared.Start();
        Lease[] leases = [.. Enumerable.Range(0, 8).Select(owner => app.LeaseOf($"{owner}"))];
        Assert.Single(await Task.WhenAll(leases.Select(lease => lease.Acquire())), isHeld => isHeld);
        var (holder, other) = (leases.Single(lease => lease.CheckLease()), leases.First(lease => !lease.CheckLease()));
        Assert.True(await holder.Acquire());
        await other.Release();
        Assert.False(await other.Acquire());
        Assert.True(await holder.Release());
        Assert.False(holder.CheckLease());
        Assert.True(await other.Acquire());
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_holder_renews_and_when_it_is_cut_off_has_given_up_before_its_namesake_takes_over()
    {
        const string hocon = """
            akka.persistence.replicated.name = cut-off
            akka.coordination.lease.replicated { heartbeat-timeout = 4s, heartbeat-interval = 100ms }
            """;
        using var relay = new Relay(shared.Node);
        await using Application first = new([relay.Endpoint], hocon), second = shared.Start(hocon);
        var (lost, renewed) = (new TaskCompletionSource<Exception>(), new TaskCompletionSource());
        Assert.True(await first.LeaseOf("owner").Acquire(lost.SetResult));
        relay.LoseNextReply(async () => renewed.SetResult());
        await renewed.Task.WaitAsync(Client.Patience);
        relay.Dispose();
        await Client.EventuallyAsync(async () => Assert.True(await second.LeaseOf("owner").Acquire()));
        Assert.False(first.LeaseOf("owner").CheckLease());
        Assert.IsType<LeaseException>(await lost.Task.WaitAsync(Client.Patience));
    }
}
