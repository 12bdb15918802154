using System.Text;
using Cluster.Storage.Integrity.Checks;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Snapshots;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Storage.Tests.Integrity;

public sealed class DamageTests
{
    internal const string Segment = ".seg", Data = ".dat";

    public static TheoryData<string, bool> FilesAndRestarts =>
        new() { { Segment, false }, { Segment, true }, { Data, false }, { Data, true } };

    [Theory]
    [MemberData(nameof(FilesAndRestarts))]
    public void A_damaged_value_is_never_returned_and_distant_keys_still_are(string suffix, bool restarts)
    {
        using var replica = Filled(1, suffix);
        replica.Destroy(ValueOf(20), suffix);
        if (restarts)
            replica.Reopen();

        var error = Assert.Throws<WalCorruptException>(() => replica.Read("key-20"));

        Assert.Same(Assert.Single(replica.Damage.Ranges), error.Notice!.Range);
        Assert.Equal(ValueOf(400), replica.Read("key-400"));
        if (!restarts || suffix == Data)
            Assert.Equal(ValueOf(26), replica.Read("key-26"));
    }

    [Theory]
    [MemberData(nameof(FilesAndRestarts))]
    public void Neighbouring_values_that_are_damaged_on_three_replicas_are_all_restored(string suffix, bool restarts)
    {
        using DamagedReplica a = Filled(1, suffix), b = Filled(2, suffix), c = Filled(3, suffix);
        foreach (var (i, replica) in new[] { a, b, c }.Index())
        {
            replica.Destroy(ValueOf(20 + i), suffix);
            if (restarts)
                replica.Reopen();
        }

        RepairAll(a, b, c);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_zeroed_block_of_many_batches_comes_back_with_each_value_in_its_place(bool restarts)
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment);
        a.Files.Zero(a.PathsOf(Segment)[0], 4096, 8192);
        if (restarts)
            a.Reopen();

        RepairAll(a, b);
    }

    [Fact]
    public void Three_replicas_that_do_not_open_repair_each_other()
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment), c = Filled(3, Segment);
        foreach (var (i, replica) in new[] { a, b, c }.Index())
        {
            replica.Files.Delete(replica.PathsOf(SegmentName.HintSuffix)[0]);
            replica.Files.Zero(replica.PathsOf(Segment)[0], 8192 * i, 4096);
            replica.Reopen();
            Assert.False(replica.IsOpen);
        }

        RepairAll(a, b, c);
    }

    [Theory]
    [MemberData(nameof(FilesAndRestarts))]
    [Trait("Guarantee", "G6")]
    public void Random_flips_on_all_replicas_are_repaired_in_place(string suffix, bool restarts)
    {
        for (var seed = 1; seed <= Loops.Of(15); seed++)
        {
            var random = new Random(seed);
            using DamagedReplica a = Filled(seed, suffix), b = Filled(seed + 1, suffix), c = Filled(seed + 2, suffix);
            foreach (var replica in new[] { a, b, c })
            {
                foreach (var path in random.GetItems(replica.PathsOf(suffix)[..2], 6))
                    replica.Files.FlipBit(path, random.NextInt64(8 * replica.Files.FileLength(path)));
                if (restarts)
                    replica.Reopen();
            }

            RepairAll(a, b, c);
        }
    }

    [Fact]
    public void A_replica_alone_corrects_any_flipped_bit_of_its_log()
    {
        using var replica = new DamagedReplica(1);
        foreach (var key in new[] { "a", "b" })
        {
            replica.Write(key, "value");
            replica.Run(seconds: 0.1);
        }

        var (path, bits) = (replica.Store.Log.Segments[0].Path, 8 * replica.Store.Log.Segments[0].WrittenBytes);
        for (var bit = 0; bit < bits; bit += 3)
        {
            replica.Files.FlipBit(path, bit);
            replica.Reopen();
            replica.MendFrom();
            replica.Reopen();
            Assert.True(replica.IsOpen, $"bit {bit}");
            replica.AssertWhole();
        }
    }

    [Theory]
    [InlineData(Segment)]
    [InlineData(Data)]
    public void Bytes_that_no_replica_has_any_more_are_merged_away_and_no_deleted_key_returns(string suffix)
    {
        using DamagedReplica a = Filled(1, Data), b = Filled(2, Data);
        foreach (var replica in new[] { a, b })
        {
            replica.Write("key-3", null);
            replica.Write("doomed", "garbage-soon");
            replica.Write("survivor", "still-needed");
            Fill(replica, from: 1000);
            if (replica == a && suffix == Data)
                replica.Merge();
            replica.Write("doomed", "new");
            replica.Run(seconds: 1);
        }

        b.Merge();
        a.Destroy("garbage-soon", suffix);
        a.Destroy("still-needed", suffix);
        a.Run(seconds: 11);
        a.MendFrom(b);
        Assert.Throws<WalCorruptException>(() => a.Read("survivor"));

        a.SalvageFrom(b);
        Assert.Equal("still-needed", a.Read("survivor"));
        a.Tend();
        a.AssertWhole();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Valid_batches_in_the_wrong_place_are_damage(bool restarts)
    {
        using DamagedReplica a = new(1), b = new(2);
        foreach (var replica in new[] { a, b })
        {
            for (var i = 100; i < 500; i++)
            {
                replica.Write($"key-{i}", ValueOf(i));
                replica.Commit();
            }

            replica.Run(seconds: 1);
        }

        var (path, batch) = (a.PathsOf(Segment)[0], a.Find(ValueOf(101), Segment).Offset - a.Find(ValueOf(100), Segment).Offset);
        using (var file = a.Files.Open(path, FileOpening.Write))
            file.Write(SegmentHeader.Bytes + (10 * batch), a.Files.ReadAll(path).AsSpan(SegmentHeader.Bytes + (50 * batch), 20 * batch));
        if (restarts)
            a.Reopen();

        Assert.Throws<WalCorruptException>(() => a.Store.Log.ReadFromDisk(Lsn.None, 1 << 20, out _));
        Assert.Throws<WalCorruptException>(() => a.Read("key-115"));
        RepairAll(a, b);
    }

    [Fact]
    public void The_last_sections_of_one_large_record_are_repaired_too()
    {
        using DamagedReplica a = new(1), b = new(2);
        var pairs = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(100, 600).Select(i => $"{i}{ValueOf(i),-9997}")));
        var puts = Enumerable.Range(0, 600).Select(i => new KeyOperation(KeyOperationKind.Put, i * 10_000, 3, (i * 10_000) + 3, 9_997));
        foreach (var replica in new[] { a, b })
        {
            for (var i = 0; i < 2; i++)
                replica.Store.AppendKeys(new Term(1), 1, default, pairs, [.. puts]);
            for (var i = 0; i < 20; i++)
                replica.Write("garbage", new string('g', 200_000));
            replica.Merge();
        }

        a.Destroy(ValueOf(690), Data);

        RepairAll(a, b);
    }

    [Fact]
    public void A_value_that_is_salvaged_twice_is_not_taken_from_a_replica_that_lags()
    {
        using DamagedReplica a = new(1), b = new(2), lagging = new(3);
        foreach (var replica in new[] { a, b, lagging })
        {
            replica.Write("counter", "garbage-soon");
            replica.Write("account", "balance-OLD");
            for (var i = 0; i < 150; i++)
                replica.Write($"key-{i}", ValueOf(i));
            for (var i = 0; replica != lagging && i < 200; i++)
                replica.Write(i == 0 ? "account" : "counter", i == 0 ? "balance-NEW" : new string('g', 1000));
            replica.Run(seconds: 1);
        }

        b.Merge();
        foreach (var (text, suffix) in new[] { ("garbage-soon", Segment), ("balance-NEW", Data) })
        {
            a.Destroy(text, suffix);
            a.Run(seconds: 11);
            a.SalvageFrom(lagging, b);
            a.Tend();
        }

        a.AssertWhole();
    }

    [Fact]
    public void The_loss_of_a_page_names_its_large_string()
    {
        using var replica = Filled(1, Segment);
        var head = new StringHead(new PageOwner(7, 0), PageBits: 11, Length: 12, BaseBytes: 12);
        var term = replica.Store.Terms.Last.Term;
        replica.Store.AppendPut(term, 1, default, "photo"u8, head.Write(new byte[StringHead.Bytes]), tag: StringHead.Tag);
        replica.Write("between", new string('x', 20_000));
        replica.Run(seconds: 1);
        replica.Store.AppendPut(term, 1, default, head.Base.Span, "pixels-of-it"u8);
        replica.Run(seconds: 1);
        replica.Destroy("pixels-of-it", ".open");
        replica.Run(seconds: 11);

        replica.SalvageFrom();

        Assert.Equal("1 values cannot be read: \"photo\"", Assert.Single(replica.Damage.Ranges).Loss);
    }

    [Fact]
    public void A_value_from_a_later_commit_is_not_salvaged()
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment);
        b.Write("key-20", ValueOf(21));
        b.Run(seconds: 1);
        a.Destroy(ValueOf(20), Segment);
        a.Run(seconds: 11);
        var range = Assert.Single(a.Damage.Ranges);

        var query = StoreRepair.LiveQueryFor(range, failures: 0) with { Last = b.Store.LastLsn };
        a.Store.Repair.Salvage(range, [b.Repair.Answer(query)]);

        Assert.Throws<WalCorruptException>(() => a.Read("key-20"));
    }

    [Theory]
    [InlineData(Segment)]
    [InlineData(Data)]
    public void A_replica_alone_names_the_lost_keys_and_heals_once_they_are_written_again(string suffix)
    {
        using var replica = Filled(1, suffix);
        replica.Destroy(ValueOf(20), suffix);
        replica.Run(seconds: 11);
        replica.SalvageFrom();
        replica.Tend();
        var loss = Assert.Single(replica.Damage.Ranges).Loss;
        Assert.Contains("\"key-20\"", loss);
        replica.Damage.Ranges[0].AllHaveAnswered = true;
        Assert.True(replica.Store.Repair.IsLost(replica.Store.Find("key-20"u8).Location));
        Assert.False(replica.Store.Repair.IsLost(replica.Store.Find("key-30"u8).Location));
        Assert.Null(Assert.Throws<WalCorruptException>(() => replica.Read("key-20")).Notice!.Range);

        foreach (var key in replica.Expected.Keys.Where(key => loss.Contains($"\"{key}\"")).ToArray())
            replica.Write(key, "again");
        replica.Run(seconds: 1);
        replica.SalvageFrom();
        replica.Tend();

        replica.AssertWhole();
    }

    [Fact]
    public void A_merge_that_meets_damage_goes_on_after_the_repair()
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment);
        a.Destroy(ValueOf(20), Segment);
        a.Merge();
        Assert.Null(a.Store.Manifest);

        a.MendFrom(b);
        a.Run(seconds: 5);

        Assert.NotEmpty(a.PathsOf(Data));
        a.AssertWhole();
    }

    [Theory]
    [InlineData(Segment)]
    [InlineData(Data)]
    public void A_snapshot_gives_out_no_damaged_byte(string suffix)
    {
        using var replica = Filled(1, suffix);
        using var lease = replica.Store.BeginSnapshot().Complete()!;
        replica.Destroy(ValueOf(20), suffix);

        Assert.Throws<WalCorruptException>(() =>
        {
            for (var file = 0; file < lease.FileCount; file++)
                lease.Read(new SnapshotPosition(file, 0), new byte[lease.LengthOf(file)]);
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_unreadable_sector_is_written_again_from_another_replica(bool restarts)
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment);
        a.Reopen();
        if (restarts)
            a.Files.Delete(a.PathsOf(SegmentName.HintSuffix)[0]);
        a.Files.BadSector = (a.PathsOf(Segment)[0], 5000);
        if (restarts)
            a.Reopen();
        Assert.Equal(!restarts, a.IsOpen);

        RepairAll(a, b);

        Assert.Null(a.Files.BadSector);
    }

    [Fact]
    public void A_repair_whose_sync_has_failed_is_written_again()
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment);
        a.Destroy(ValueOf(20), Segment);
        a.Run(seconds: 11);
        a.Files.Fault = made => made.Name == "sync" ? new StorageFailedException(StorageFailure.Io, "sync", made.Path) : null;
        Assert.Throws<StorageFailedException>(() => a.MendFrom(b));
        a.Files.Fault = null;

        a.MendFrom(b);

        Assert.True(Storage.Repair.LogVerifier.Verify(a.Files.AfterPowerLoss(new Random(1)), DamagedReplica.Folder).Opens);
    }

    [Fact]
    public void The_scrub_rewrites_damaged_hints_and_state_files()
    {
        using var replica = Filled(1, Data);
        string[] paths = [replica.PathsOf(".hint")[0], replica.PathsOf(".manifest")[0], replica.PathsOf(".state")[0], "/node.state"];
        var before = Array.ConvertAll(paths, path => replica.Files.ReadAll(path)[30]);
        foreach (var path in paths)
            replica.Files.FlipBit(path, 30 * 8);

        replica.Run(seconds: 11);

        Assert.Equal(before, Array.ConvertAll(paths, path => replica.Files.ReadAll(path)[30]));
        Assert.Equal(paths.Length, replica.Damage.Found);
    }

    [Theory]
    [InlineData(Segment)]
    [InlineData(Data)]
    public void The_scrub_puts_a_deleted_file_back(string suffix)
    {
        using var replica = Filled(1, suffix);
        replica.Run(seconds: 11);
        Assert.Empty(replica.Events.ScrubFailures);
        var path = replica.PathsOf(suffix)[0];
        var bytes = replica.Files.ReadAll(path);
        replica.Files.Delete(path);

        replica.Run(seconds: 11);

        Assert.Equal(bytes, replica.Files.ReadAll(path));
        Assert.Empty(replica.Events.ScrubFailures);
        replica.AssertWhole();
    }

    [Theory, InlineData("write"), InlineData("rename")]
    public void A_deleted_file_that_cannot_be_put_back_is_reported_and_leaves_no_copy(string failing)
    {
        using var replica = Filled(1, Segment);
        replica.Files.Delete(replica.PathsOf(Segment)[1]);
        replica.Files.Fault = made => made.Name == failing && made.Path.Contains("/copy-", StringComparison.Ordinal)
            ? new StorageFailedException(StorageFailure.NoSpace, made.Name, made.Path)
            : null;

        replica.Run(seconds: 11);

        Assert.NotEmpty(replica.Events.ScrubFailures);
        Assert.Empty(replica.PathsOf(".tmp"));
        replica.Files.Fault = null;
        replica.Run(seconds: 11);
        replica.AssertWhole();
    }

    [Fact]
    public void The_scrub_keeps_to_its_rate()
    {
        using var replica = new DamagedReplica(1, scrubBytesPerSecond: 100_000);
        for (var i = 0; i < 200; i++)
            replica.Write($"key-{i}", new string('v', 20_000));

        replica.Run(seconds: 30);

        Assert.InRange(replica.Scrub.Bytes, 1_900_000, 2_000_000 + (2 * CheckedFile.ExtentBytes));
    }

    [Fact]
    public void Any_range_of_a_large_value_is_read_right_unless_it_is_near_the_damage()
    {
        using var replica = new DamagedReplica(1);
        var (random, key) = (new Random(1), "large"u8.ToArray());
        var value = random.GetString("abcdefgh", 100_000);
        replica.Write("large", value);
        Fill(replica, from: 0);
        replica.Destroy(value[90_000..], Segment);
        var location = replica.Store.FindCommitted(key).Location;

        for (var i = 0; i < 300; i++)
        {
            var offset = random.Next(80_000);
            var part = new byte[random.Next(85_000 - offset)];
            replica.Store.ReadRangeFromDisk(location, key, offset, part, out _);
            Assert.Equal(value.Substring(offset, part.Length), Encoding.ASCII.GetString(part));
        }

        Assert.Throws<WalCorruptException>(() => replica.Store.ReadRangeFromDisk(location, key, 90_001, new byte[1], out _));
    }

    internal static string ValueOf(int key) => $"value-{key}-".PadRight(100, (char)('a' + (key % 26)));

    /// <summary>Half of the log is garbage.</summary>
    internal static void Fill(DamagedReplica replica, int from)
    {
        for (var i = from; i < from + 600; i++)
        {
            replica.Write($"key-{i}", ValueOf(i));
            replica.Write("counter", $"{i}".PadRight(100));
        }

        replica.Run(seconds: 1);
    }

    internal static DamagedReplica Filled(int seed, string suffix)
    {
        var replica = new DamagedReplica(seed);
        Fill(replica, from: 0);
        if (suffix == Data)
            replica.Merge();
        return replica;
    }

    internal static void RepairAll(params DamagedReplica[] replicas)
    {
        for (var round = 0; round < 4; round++)
        {
            foreach (var replica in replicas)
            {
                if (replica.IsOpen)
                    replica.Run(seconds: 11);
                replica.MendFrom([.. replicas.Except([replica])]);
                if (!replica.IsOpen)
                    replica.Reopen();
            }
        }

        Assert.Contains(replicas, replica => replica.Damage.Found > 0);
        Assert.All(replicas, replica => replica.AssertWhole());
    }
}
