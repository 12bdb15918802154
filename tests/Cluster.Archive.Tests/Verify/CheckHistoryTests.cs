using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Archive.Tests.Verify;

public sealed class CheckHistoryTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly ReplicatedShard _shard = new(1);
    private readonly UploadBench _bench = new() { Encrypt = true };
    private NodeArchiver _leader = null!;

    private string Part => _bench.Store.Objects.Keys.First(static name => name.Contains(".snap", StringComparison.Ordinal));

    public async Task InitializeAsync()
    {
        _shard.Write(50);
        _leader = await _bench.StartAsync(0);
        await _bench.CatchUpAsync(_leader, _shard);
        await _leader.UploadSnapshotAsync(0, _shard.Store.BeginSnapshot(), default);
    }

    public Task DisposeAsync() => _bench.DisposeAsync().AsTask();

    public void Dispose() => _shard.Dispose();

    [Theory, InlineData(0), InlineData(1)]
    public async Task The_next_process_of_any_node_verifies_only_when_the_interval_has_passed(int node)
    {
        Assert.True(await _leader.VerifyContentsAsync([0], default));
        await _leader.ReleaseAsync(default);

        var next = await _bench.StartAsync(node);
        await next.LearnChecksAsync(default);
        Assert.False(next.Checks.IsDue(next.Checks.VerifiedAt(0), Day));
        Assert.True(next.Checks.IsDue(next.Checks.VerifiedAt(1), Day));
        _bench.Time.Advance(Day);
        Assert.True(next.Checks.IsDue(next.Checks.VerifiedAt(0), Day));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_leader_replaces_what_another_node_has_found_damaged_unless_it_was_put_back(bool isPutBack)
    {
        var intact = _bench.Store.Objects[Part];
        _bench.Store.Place(Part, [.. intact[..^1], (byte)~intact[^1]]);
        var tester = await _bench.StartAsync(1);
        Assert.False(await tester.VerifyContentsAsync([0], default));
        await tester.RenewLeaseAsync(default);
        if (isPutBack)
            _bench.Store.Place(Part, intact);

        await _leader.CheckArchivedAsync(default);
        await _leader.CheckArchivedAsync(default);
        Assert.Equal((!isPutBack, intact.Length), (_leader.Describe().Single().IsSpoiled, _leader.VerifiedBytes));
    }

    [Fact]
    public void A_time_from_a_clock_that_was_ahead_hides_no_later_check()
    {
        var checks = _leader.Checks;
        checks.Tested(_leader.Now, hasRestored: false);
        checks.Learn(new CheckNotes { TestedAt = _leader.Now + 3_600_000_000 });
        Assert.Equal((_leader.Now, 0), (checks.TestedAt, checks.RestoredAt));
    }

    [Fact]
    public void A_lease_that_cannot_list_all_damage_claims_no_verification()
    {
        _leader.Checks.Verified([0], _leader.Now);
        _leader.Checks.Spoiled.Suspect(Enumerable.Range(0, CheckHistory.DamagedMax + 1).Select(static number => $"{number}"));
        var notes = _leader.Checks.ToNotes()!;
        Assert.Equal((0, CheckHistory.DamagedMax), (notes.VerifiedAt.Count, notes.Damaged.Count));
    }

    [Fact]
    public void The_golden_lease_with_checks_is_read_and_written_alike()
    {
        const string Name = "leases/aaaaaaaa000000000000000000000001.lease";
        var bytes = File.ReadAllBytes(Repository.Path($"tests/fixtures/archive-lease-checks/{Name}"));
        var lease = ArchiveLeaseDocument.Decode(bytes, Name);
        Assert.Equal([KeyValuePair.Create(-1, 1000L), KeyValuePair.Create(0, 2000L)], lease.Checks!.VerifiedAt);
        Assert.Equal((4000, 3000), (lease.Checks.TestedAt, lease.Checks.RestoredAt));
        Assert.Equal(["tails/aaaaaaaa000000000000000000000001/0000000000000007.tail.lz4"], lease.Checks.Damaged);
        Assert.Equal(bytes, lease.Encode());
    }
}
