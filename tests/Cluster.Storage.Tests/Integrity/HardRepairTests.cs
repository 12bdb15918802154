using System.Text;
using Xunit;
using static Cluster.Storage.Tests.Integrity.DamageTests;

namespace Cluster.Storage.Tests.Integrity;

/// <summary>Repairs that cannot bring the damaged bytes back to the disk.</summary>
public sealed class HardRepairTests
{
    [Fact]
    public void A_topology_whose_record_is_merged_away_unread_still_carries_the_deltas_after_it()
    {
        using DamagedReplica a = Filled(1, Data), b = Filled(2, Data);
        foreach (var replica in new[] { a, b })
        {
            Append(replica, "the-whole-topology");
            Fill(replica, from: 1000);
            Append(replica, "the-first-delta");
            Fill(replica, from: 2000);
        }

        b.Merge();
        a.Destroy("the-whole-topology", Segment);
        a.Run(seconds: 11);
        a.MendFrom(b);
        Assert.NotEmpty(a.Damage.Ranges);
        a.Reopen();
        a.Run(seconds: 11);
        a.SalvageFrom(b);
        a.Tend();
        Append(a, "the-second-delta");

        a.AssertWhole();
        Assert.Equal(TopologyOf("the-second-delta"), a.Store.LastTopology!.Payload.ToArray());
    }

    [Fact]
    public void A_repair_that_was_neither_synced_nor_undone_reaches_the_disk_at_the_next_opening()
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment);
        string path = a.Find(ValueOf(20), Segment).Path;
        byte[] intact = a.Files.ReadAll(path);
        a.Destroy(ValueOf(20), Segment);
        a.Run(seconds: 11);
        bool hasFailed = false;
        a.Files.Fault = made =>
            (hasFailed |= made.Name == "sync") ? new StorageFailedException(StorageFailure.Io, made.Name, made.Path) : null;
        Assert.Throws<StorageFailedException>(() => a.MendFrom(b));
        a.Files.Fault = null;
        a.Reopen();
        Assert.Equal(ValueOf(20), a.Read("key-20"));
        Assert.Empty(a.PathsOf(".tmp"));
        for (var seed = 0; seed < 20; seed++)
            Assert.Equal(intact, a.Files.AfterPowerLoss(new Random(seed)).ReadAll(path));
    }

    [Fact]
    public void A_repair_that_can_never_be_synced_fails_only_one_opening()
    {
        using DamagedReplica a = Filled(1, Segment), b = Filled(2, Segment);
        string path = a.Find(ValueOf(20), Segment).Path;
        a.Destroy(ValueOf(20), Segment);
        a.Run(seconds: 11);
        a.Files.Fault = made =>
            made.Name == "sync" && made.Path == path ? new StorageFailedException(StorageFailure.Io, made.Name, made.Path) : null;
        Assert.Throws<StorageFailedException>(() => a.MendFrom(b));
        a.Reopen();
        Assert.False(a.IsOpen);
        a.Reopen();
        Assert.True(a.IsOpen);
        Assert.Throws<WalCorruptException>(() => a.Read("key-20"));
    }

    private static byte[] TopologyOf(string version) =>
        Encoding.ASCII.GetBytes($"{string.Join(' ', Enumerable.Range(0, 200))} {version}");

    private static void Append(DamagedReplica replica, string version)
    {
        byte[] topology = TopologyOf(version);
        byte[]? delta = ByteDelta.Between((replica.Store.LastTopology?.Payload ?? default).Span, topology);
        Assert.Equal(version.Contains("delta"), delta is not null);
        replica.Store.AppendTopology(DamagedReplica.Term, 1, delta ?? topology);
        replica.Commit();
    }
}
