using System.Text;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Spaces;
using Xunit;
using static Cluster.Storage.Tests.Integrity.DamageTests;

namespace Cluster.Storage.Tests.Integrity;

/// <summary>Damage to the header or key of an operation.</summary>
public sealed class DamagedKeyTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(16)]
    public void A_replica_alone_restores_the_database_of_a_value_in_a_section(int space)
    {
        using var replica = Filled(1, Segment);
        var (keys, term) = (new SpaceKeys(), replica.Store.Terms.Last.Term);
        replica.Store.Appender.AppendFlushDatabase(term, 1, default, database: 3, space);
        for (var i = 0; i < 40; i++)
            replica.Store.AppendPut(term, 1, default, keys.Of(space, [(byte)i]), Encoding.ASCII.GetBytes(ValueOf(5000 + i)));
        Fill(replica, from: 1000);
        replica.Merge();

        var (path, value) = replica.Find(ValueOf(5020), Data);
        replica.Files.Zero(path, value - 1 - SpaceKeys.HeaderBytes - KeyOperationFormat.HeaderBytes(false), 6);

        RepairAll(replica);
    }

    [Fact]
    public void A_retired_space_loses_its_keys_at_the_commit_and_serves_no_database_until_the_shard_is_flushed()
    {
        using var replica = Filled(1, Data);
        var (term, keys) = (DamagedReplica.Term, replica.Store.Count);
        Assert.True(replica.Store.Appender.AppendFlushDatabase(term, 1, default, database: 0, space: 16).Appended);
        Assert.True(replica.Store.Appender.AppendRetirement(term, 1, space: 0).Appended);
        replica.Store.ReclaimMemory();
        Assert.Equal(keys, replica.Store.Count);

        replica.Commit();
        replica.Store.ReclaimMemory();
        Assert.Equal(0, replica.Store.Count);

        replica.Reopen();
        Assert.Equal(0, replica.Store.Count);
        Assert.Equal(16, replica.Store.Databases.EmptySpaceFor(0, out _));

        Assert.True(replica.Store.AppendFlushKeys(term, 1, default).Appended);
        Assert.Equal(0, replica.Store.Databases.EmptySpaceFor(0, out _));
    }

    [Fact]
    public void A_name_that_is_lost_with_its_value_comes_from_the_hint()
    {
        using var replica = Filled(1, Segment);
        replica.Destroy("key-20", Segment);
        replica.Run(seconds: 11);

        replica.SalvageFrom();

        Assert.Contains("\"key-20\"", Assert.Single(replica.Damage.Ranges).Loss);
    }
}
