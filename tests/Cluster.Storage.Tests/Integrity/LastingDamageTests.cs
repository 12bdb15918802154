using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Cluster.Storage.Integrity;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Slots;
using Cluster.Storage.Snapshots;
using Xunit;
using static Cluster.Storage.Tests.Integrity.DamageTests;

namespace Cluster.Storage.Tests.Integrity;

/// <summary>Damage that the other replicas cannot mend. Here the other one has released the records through <see cref="Read"/>.</summary>
public sealed class LastingDamageTests : IAsyncLifetime
{
    private static readonly Lsn Read = new(60);

    private readonly DamagedReplica _replica = new(1), _other = new(2);
    private readonly UploadBench _archive = new() { Place = new("backup", DamagedReplica.ClusterId, 1) };

    public Task InitializeAsync()
    {
        foreach (var replica in (DamagedReplica[])[_replica, _other])
        {
            replica.Store.AppendSlots(DamagedReplica.Term, 1, [SlotOperation.Create("reader", ReplicationSlotKind.Consumer, Lsn.First)]);
            WriteThrough(replica, Read.Value);
        }

        _other.Store.Log.EndSegment();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        _replica.Dispose();
        _other.Dispose();
        await _archive.DisposeAsync();
    }

    [Fact]
    public void A_slot_gets_the_records_of_another_replica_for_as_long_as_it_needs_them()
    {
        Damage([60, 100], _other);
        _replica.Run(seconds: 400);
        _replica.Tend();

        AssertSameRecords(_replica, after: Read);
        Advance(_replica, _replica.Store.CommitLsn);
        _replica.Tend();
        _replica.AssertWhole();
    }

    [Fact]
    public void A_record_counts_as_released_only_after_all_replicas_were_asked_and_its_neighbours_stay_readable()
    {
        var range = Damage([400]);
        using var reader = _replica.Store.ReadCommitted(Read);
        range.AllHaveAnswered = false;
        _replica.Tend();
        Assert.Throws<WalCorruptException>(ReadOn);
        Assert.InRange(reader.Position.Value, 370, 399);

        range.AllHaveAnswered = true;
        _replica.Tend();

        Assert.Throws<LogReleasedException>(ReadOn);
        AssertSameRecords(_replica, after: _replica.Store.Log.FirstAfter(reader.Position) - 1);

        void ReadOn()
        {
            while (reader.MoveNext())
                Assert.True(reader.Position.Value < 400);
        }
    }

    [Fact]
    public void Records_of_another_history_are_not_borrowed()
    {
        _other.Write("key", "never committed");

        var range = Damage([60, 61], _other);

        Assert.Empty(range.Rest.Batch);
    }

    [Fact]
    public void A_snapshot_has_the_borrowed_records()
    {
        Damage([60, 100], _other);
        using var added = new DamagedReplica(3);

        Install(added, static _ => { });

        AssertSameRecords(added, after: Read);
    }

    [Fact]
    public void A_second_snapshot_of_a_restarted_sender_takes_over_the_files_that_were_received()
    {
        WriteThrough(_replica, 1200);
        WriteThrough(_other, 1200);
        using var added = new DamagedReplica(3);

        var bytes = Install(added, receiver =>
        {
            Send(receiver, until: () => receiver.Position is { File: 5, Offset: > 0 });
            _replica.Reopen();
            _replica.Run(seconds: 1);
            receiver.StartOver();
        });

        Assert.InRange(bytes, 1, _replica.Store.Log.Segments.Sum(static segment => segment.WrittenBytes) / 2);
        AssertSameRecords(added, after: Lsn.None);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task The_archive_has_a_gap_only_for_records_that_no_replica_has(bool hasOther, int chains)
    {
        await ArchiveAsync(node: 1);
        Damage(hasOther ? [60, 100] : [100], hasOther ? [_other] : []);

        var archiver = await ArchiveAsync(node: 2);
        if (!hasOther)
        {
            Assert.Equal(ShardArchiveState.NeedsSnapshot, archiver.Describe()[0].State);
            await archiver.UploadSnapshotAsync(0, _replica.Store.BeginSnapshot(), CancellationToken.None);
        }

        var found = (await _archive.VerifyAsync()).Shards.Single(static one => one.Shard == 0);
        Assert.Equal((chains, _replica.Store.CommitLsn), (found.Chains.Count, found.Newest!.End));
        Assert.True(archiver.Describe()[0].Segments > _replica.Damage.Ranges[0].Extent.Last);
    }

    [Theory]
    [InlineData(Segment)]
    [InlineData(Data)]
    public async Task The_archive_mends_what_no_replica_has(string suffix)
    {
        _replica.Write("kept", "the only copy");
        WriteThrough(_replica, 1200);
        var archiver = await ArchiveAsync(node: 1);
        if (suffix == Data)
            Advance(_replica, _replica.Store.CommitLsn);
        _replica.Merge();
        _replica.Reopen();
        _replica.Destroy("the only copy", suffix);
        _replica.Run(seconds: 11);
        _replica.MendFrom();
        var range = Assert.Single(_replica.Damage.Ranges);

        var answer = await archiver.AnswerAsync(0, FileRepair.QueryFor(range), FileRepair.Lacking(range), TimeSpan.FromMinutes(1));
        _replica.Repair.Mend(range, [answer]);

        _replica.AssertWhole();
    }

    /// <summary>Each value names its LSN.</summary>
    private static void WriteThrough(DamagedReplica replica, long last)
    {
        while (replica.Store.LastLsn.Value < last)
            replica.Write("key", ValueOf((int)replica.Store.LastLsn.Value + 1));
        replica.Run(seconds: 1);
    }

    private static void Advance(DamagedReplica replica, Lsn read)
    {
        var slot = replica.Store.ReplicationSlots.Committed.Find("reader")!;
        replica.Store.AppendSlots(DamagedReplica.Term, 1, [SlotOperation.Advance(slot, read.Next, new(read, read, read), 1)]);
        replica.Commit();
    }

    private DamagedRange Damage(int[] records, params DamagedReplica[] others)
    {
        foreach (var replica in (DamagedReplica[])[_replica, _other])
        {
            WriteThrough(replica, 1200);
            Advance(replica, Read);
            replica.Merge();
        }

        Assert.Equal(Read.Next, _other.Store.FirstLsn);
        _replica.Reopen(); // The log's buffer must not have them.
        foreach (var record in records)
            _replica.Destroy(ValueOf(record), Segment);
        _replica.Run(seconds: 11);
        _replica.MendFrom(others);
        _replica.SalvageFrom(others);
        var range = Assert.Single(_replica.Damage.Ranges);
        range.AllHaveAnswered = true;
        _replica.Tend();
        return range;
    }

    private void AssertSameRecords(DamagedReplica replica, Lsn after)
    {
        Assert.True(after < _other.Store.CommitLsn);
        using CommittedRecordReader own = replica.Store.ReadCommitted(after), expected = _other.Store.ReadCommitted(after);
        while (expected.MoveNext())
            Assert.True(own.MoveNext() && own.Current.Bytes.SequenceEqual(expected.Current.Bytes));
    }

    private async Task<NodeArchiver> ArchiveAsync(int node)
    {
        var archiver = await _archive.StartAsync(node);
        archiver.Lead([new ArchiveSource(_replica.Store, DamagedReplica.Term)]);
        await archiver.TakeOverAsync(CancellationToken.None);
        await archiver.UploadTailsAsync(CancellationToken.None);
        await archiver.UploadSegmentsAsync(CancellationToken.None);
        return archiver;
    }

    /// <summary>Returns the bytes that were sent after <paramref name="before"/>.</summary>
    private long Install(DamagedReplica target, Action<SnapshotReceiver> before)
    {
        target.Dispose();
        var options = new SnapshotReceiveOptions
        {
            Folder = DamagedReplica.Folder, Shard = 0, ClusterId = DamagedReplica.ClusterId, Environment = target.Environment,
        };
        using var receiver = SnapshotReceiver.OpenOrBegin(options);
        before(receiver);
        var bytes = Send(receiver, until: () => receiver.IsComplete);
        SnapshotInstall.RunVerified(options, SnapshotVerifier.Verify(options), OldReplica.Replace);
        target.Reopen();
        return bytes;
    }

    private long Send(SnapshotReceiver receiver, Func<bool> until)
    {
        using var lease = _replica.Store.BeginSnapshot().Complete()!;
        var reader = new SnapshotReader(lease, contentBytes: 5000);
        var (chunk, bytes) = (new byte[reader.ChunkBytesMax], 0L);
        for (; !until() && reader.TrySeek(receiver.Position) && reader.TryRead(chunk, out var length); bytes += length)
            Assert.True(receiver.Accept(chunk.AsSpan(0, length)) is SnapshotAcceptance.Taken or SnapshotAcceptance.Complete);
        return bytes;
    }
}
