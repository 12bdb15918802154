using Cluster.Storage.Log.Reading;
using Cluster.Storage.Slots;
using Cluster.Storage.State;
using Cluster.Storage.Tests.Snapshots;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Slots;

/// <summary>The records that a store's slots retain must stay in its log after any sequence of events.</summary>
public sealed class StoreSlotTests
{
    [Fact]
    [Trait("Guarantee", "G39")]
    public void Slots_and_their_retained_log_survive_crashes_during_releases_and_merges()
    {
        int crashes = 0, released = 0, merged = 0, cuts = 0;
        var points = new HashSet<string>();
        for (var seed = 0; seed < Loops.Of(60); seed++)
        {
            using var life = new StoreSlotLife(seed);
            for (var step = 0; step < 60; step++)
                life.Step();
            life.Crash(); // whatever the last step has left
            crashes += life.Crashes;
            released += life.Store.FirstLsn > Lsn.First ? 1 : 0;
            merged += life.Store.Manifest?.SlotTable("").Slots.Length > 0 ? 1 : 0;
            cuts += life.Truncations;
            points.UnionWith(life.CrashedAt);
        }

        if (!Loops.AreFull) return;
        Assert.True(
            crashes > 50 && released > 20 && merged > 20 && cuts > 20,
            $"crashes {crashes}, released {released}, merged {merged}, cuts {cuts}");
        Assert.Contains("release.unlinked", points);
        Assert.Contains("merge.source-unlinked", points);
    }

    [Fact]
    public void A_snapshot_includes_the_slots()
    {
        using var source = ReplicaBench.Merged(3, 150, out _);
        var term = source.Bench.Term;
        source.Store.AppendSlots(
            term, 5000, [SlotOperation.Create("archive", ReplicationSlotKind.Archiver, limits: new ReplicationSlotLimits(7, 8, 9))]);
        source.Append(new Random(1), 60);
        source.Commit();
        source.Store.ReleaseBelow(source.Store.LastLsn);
        source.Idle();
        source.Store.AppendSlots(term, 6000, [SlotOperation.Create("changes", ReplicationSlotKind.Consumer)]);
        source.Flush();
        source.Commit();
        using var lease = source.Lease();
        using var replica = ReplicaBench.Empty(4).Restore(lease);
        var slots = replica.Store.ReplicationSlots;
        Assert.Equal(["archive", "changes"], slots.Committed.Slots.Select(static slot => slot.Name));
        Assert.Equal(
            ReplicationSlotTableCodec.Encode(source.Store.ReplicationSlots.Committed), ReplicationSlotTableCodec.Encode(slots.Committed));
        Assert.True(replica.Store.FirstLsn <= slots.Floor, $"the log begins with {replica.Store.FirstLsn}, a slot needs {slots.Floor}");
    }

    [Fact]
    [Trait("Guarantee", "G24")]
    public void A_corrupt_slot_table_fails_the_open()
    {
        using var bench = ReplicaBench.Merged(5, 150, out _);
        bench.Store.AppendSlots(bench.Bench.Term, 5000, [SlotOperation.Create("archive", ReplicationSlotKind.Archiver)]);
        bench.Append(new Random(1), 100);
        bench.Commit();
        var archive = bench.Store.ReplicationSlots.Committed.Find("archive")!;
        bench.Store.AppendSlots(bench.Bench.Term, 6000,
            [SlotOperation.Advance(archive, bench.Store.LastLsn,
                new SlotProgress(bench.Store.LastLsn, bench.Store.LastLsn, bench.Store.LastLsn), 1)]);
        bench.Append(new Random(2), 60);
        bench.Commit();
        bench.Store.ReleaseBelow(bench.Store.LastLsn);
        bench.Idle();
        bench.Close();

        // The file's checksum is valid, so only the table's checksum detects the damage.
        var (files, folder) = (bench.Bench.Files, LogBench.Folder);
        var manifest = ShardManifestFile.Read(files, folder)!;
        var sections = manifest.Sections.Select(static section =>
        {
            var content = section.Content.ToArray();
            if (section.Kind == ManifestSectionKind.ReplicationSlots)
                content[^5] ^= 1;
            return new ManifestSection(section.Kind, content);
        }).ToArray();
        Assert.Contains(sections, static section => section.Kind == ManifestSectionKind.ReplicationSlots);
        ShardManifestFile.Write(files, folder, manifest with { Sections = sections }, bench.Bench.CrashPoints);
        var error = Assert.Throws<StateFileException>(() => bench.Open(createIfMissing: false));
        Assert.Contains("slot table: checksum", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_slot_advances_and_time_records_count_as_quiet()
    {
        using var bench = ReplicaBench.Empty(6).Open();
        var term = bench.Bench.Term;
        bench.Store.AppendSlots(term, 1, [SlotOperation.Create("archive", ReplicationSlotKind.Archiver)]);
        var slot = bench.Store.ReplicationSlots.Newest.Find("archive")!;
        var first = bench.Store.AppendSlots(
            term, 2, [SlotOperation.Advance(slot, new Lsn(2), new SlotProgress(new Lsn(1), new Lsn(1), new Lsn(1)), 2)]);
        var time = bench.Store.AppendTime(term, 3);
        Assert.True(bench.Store.IsQuiet(first, time));
        Assert.False(bench.Store.IsQuiet(slot.Created, time));
        bench.Store.AppendNoOp(term, 4);
        Assert.False(bench.Store.IsQuiet(first, bench.Store.LastLsn));
    }

    [Fact]
    public void A_follower_rejects_a_malformed_slot_record()
    {
        using var leader = ReplicaBench.Empty(1).Open();
        using var follower = ReplicaBench.Empty(2).Open();
        leader.Store.AppendSlots(leader.Bench.Term, 1, [SlotOperation.Create("archive", ReplicationSlotKind.Archiver)]);
        leader.Flush();
        Assert.Equal(LogReadOutcome.Records, leader.Store.Log.TryRead(Lsn.None, 1000, out var slice));
        var bytes = new byte[slice!.Length];
        slice.CopyTo(bytes);
        slice.Dispose();
        bytes[RecordFormat.HeaderBytes] = 99;
        Assert.Throws<InvalidRecordException>(() => follower.Store.AppendEncoded(bytes, null));
        Assert.Empty(follower.Store.ReplicationSlots.Newest.Slots);
    }
}
