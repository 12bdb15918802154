using Cluster.Actors.Archive;
using Cluster.Archive.Upload;
using Cluster.Storage.Records;
using Xunit;

namespace Cluster.Actors.Tests.Archive;

public sealed class WantedTimeTests
{
    private const long Second = 1_000_000, Change = 100 * Second;

    private readonly WantedTime _wanted = new();

    [Fact]
    public void One_change_asks_each_idle_shard_once_and_takes_one_renewal()
    {
        _wanted.Want(Change);
        Assert.Equal("0 1", Step(Change, Shard(0, 90, 95), Shard(1, 90, 90), Shard(2, 100, 100)));
        Assert.Equal("", Step(Change + Second, Shard(0, 90, 100), Shard(1, 90, 99), Shard(2, 100, 100)));
        Assert.Equal("renew", Step(Change + 2 * Second, Shard(0, 90, 100), Shard(1, 90, 101), Shard(2, 100, 100)));
        Assert.Equal("", Step(Change + 2 * Second, Shard(0, 100, 100), Shard(1, 101, 101), Shard(2, 100, 100)));
        Assert.False(_wanted.IsPending);
    }

    [Fact]
    public void Later_changes_do_not_put_off_the_renewal_for_an_earlier_one()
    {
        _wanted.Want(Change);
        Assert.Equal("0", Step(Change, Shard(0, 90, 90)));
        _wanted.Want(Change + 2 * Second);
        Assert.Equal("renew", Step(Change + 2 * Second, Shard(0, 90, 100)));

        var next = _wanted.Next([Shard(0, 100, 100)], Change + 2 * Second);
        Assert.Equal((Change + Second, 0), (next.Goal, Assert.Single(next.Hurried)));
    }

    [Fact]
    public void A_request_from_a_clock_that_is_far_ahead_is_met_like_one_of_the_present()
    {
        _wanted.Want(Change + 3600 * Second);
        Assert.Equal("0", Step(Change, Shard(0, 90, 90)));
        Assert.Equal("renew", Step(Change + 3 * Second, Shard(0, 90, 101)));
        Assert.Equal("", Step(Change + 3 * Second, Shard(0, 101, 101)));
        Assert.False(_wanted.IsPending);
    }

    private static ArchivedTime Shard(int shard, long stored, long proven) => new(shard, Lsn.First, stored * Second, proven * Second);

    private string Step(long now, params ArchivedTime[] shards) =>
        _wanted.Next(shards, now) is var step && step.RenewsLease ? "renew" : string.Join(' ', step.Hurried);
}
