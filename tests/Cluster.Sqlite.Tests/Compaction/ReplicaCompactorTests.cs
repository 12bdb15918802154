using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Tests.Formats;
using Cluster.Storage.Sqlite;
using Xunit;
using static Cluster.Sqlite.Tests.PageHistory;

namespace Cluster.Sqlite.Tests;

public sealed class ReplicaCompactorTests : IDisposable
{
    private readonly ReplicaFolder _replica = new();
    private readonly PageHistory _history = new(7);

    private ReplicaCompactor Compactor => new(_replica.Store);

    public void Dispose() => _replica.Dispose();

    [Theory, Trait("Tier", "2")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Any_order_of_compaction_and_retention_keeps_the_replica_valid_and_restorable(int seed)
    {
        var (random, history) = (new Random(seed), new PageHistory(seed, checksums: seed == 1));
        await history.WriteAsync(_replica.Store, 1);
        for (var step = 0; step < 60; step++)
        {
            var before = Second((double)history.Position.Value - random.Next(-1, 6));
            history.PageSize = random.Next(30) == 0 ? 512 << random.Next(3) : history.PageSize;
            await (random.Next(10) switch
            {
                < 3 => history.WriteAsync(_replica.Store, random.Next(1, 4)),
                < 7 and var choice => Compactor.CompactAsync(Math.Max(1, choice - 3)),
                7 => Compactor.SnapshotAsync(),
                8 => Compactor.ExpireLevel0Async(before),
                _ => Compactor.ExpireSnapshotsAsync(before),
            });
            Assert.Empty(await ReplicaValidator.ValidateAsync(_replica.Store));
            Assert.Equal(history.Position, (await _replica.Store.ListAsync(0))[^1].MaxTxId);
            var files = await _replica.Store.ListAllAsync();
            var id = step % 2 == 0 ? history.Position
                : files.Where(file => file.Level > 0).MinBy(_ => random.Next())?.MaxTxId ?? TxId.First;
            Assert.Equal(history.At(id), await _replica.RestoreAsync(new() { TxId = id }));
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_backlog_of_many_files_becomes_one_file()
    {
        await _history.WriteAsync(_replica.Store, 1);
        for (ulong id = 2; id <= 1200; id++)
            File.WriteAllBytes(_replica.PathOf(0, id, id), _history.Next(6));
        await Compactor.CompactAsync(1);
        Assert.Equal(_history.Latest, LtxFormatTests.Decode(File.ReadAllBytes(_replica.PathOf(1, 1, 1200))));
        Assert.Null(await Compactor.CompactAsync(1));
    }

    [Fact]
    public async Task Retention_cascades_and_keeps_the_whole_period_restorable()
    {
        for (var round = 0; round < 3; round++)
        {
            await _history.WriteAsync(_replica.Store, 3);
            await Compactor.CompactAsync(1);
            await Compactor.SnapshotAsync();
        }

        Assert.Null(await Compactor.SnapshotAsync());
        var expired = await Compactor.ExpireSnapshotsAsync(Second(7.5));
        Assert.Equal("0:1 0:2 0:3 0:4 0:5 1:3 9:3", string.Join(' ', expired.Select(file => $"{file.Level}:{file.MaxTxId.Value}")));
        Assert.Equal(_history.At(new(7)), await _replica.RestoreAsync(new() { Timestamp = Second(7.5) }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_lost_or_damaged_file_stops_compaction_until_a_snapshot_covers_it(bool lost)
    {
        byte[][] files = [_history.Next(), _history.Next(), _history.Next()];
        await PutAsync(_replica.Store, files[0]);
        await Compactor.CompactAsync(1);
        if (!lost)
            await PutAsync(_replica.Store, files[1][..^1]);
        await PutAsync(_replica.Store, files[2]);
        await Assert.ThrowsAsync<LtxException>(() => Compactor.CompactAsync(1));
        Assert.Single(Directory.GetFiles(Path.Combine(_replica.Store.Address, "ltx/1")));
        await PutAsync(_replica.Store, LtxFormatTests.Merge(files), LtxFileInfo.SnapshotLevel);
        await _history.WriteAsync(_replica.Store, 2);
        Assert.Equal(new TxId(4), (await Compactor.CompactAsync(1))?.MinTxId);
        await Compactor.ExpireLevel0Async(DateTimeOffset.MaxValue);
        Assert.Single(await _replica.Store.ListAsync(0));
        Assert.Equal(_history.Latest, await _replica.RestoreAsync());
    }

    [Fact]
    public async Task Validation_names_gaps_overlaps_and_damage()
    {
        await _history.WriteAsync(_replica.Store, 5);
        File.Move(_replica.PathOf(0, 2, 2), _replica.PathOf(0, 4, 5));
        File.Delete(_replica.PathOf(0, 5, 5));
        var findings = await ReplicaValidator.ValidateAsync(_replica.Store, readFiles: true);
        Assert.Equal(["gap", "overlap", "unrestorable", "damaged"], findings.Select(finding => finding.Type));
        Assert.Equal($"TXID gap: prev.MaxTXID={1:x16}, curr.MinTXID={3:x16} (expected {2:x16})", findings[0].Message);
    }
}
