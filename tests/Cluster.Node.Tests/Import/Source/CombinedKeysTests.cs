using System.Text.RegularExpressions;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Node.Tests.Import.Source;

/// <summary>Sources whose commands combine keys that the cluster spreads over its shards.</summary>
[Trait("Tier", "2"), Trait("Needs", "redis redis-releases valkey")]
public sealed class CombinedKeysTests(RunningNode node) : MoveFixture(node)
{
    [Theory]
    [InlineData("RPUSH a 1,RPOPLPUSH a b", "RPOPLPUSH combines 'a' and 'b'"), InlineData("SET a 1,MOVE a 2", "--db 0:1")]
    [InlineData("MULTI,DEL a,SADD b 1,EXEC", "a transaction or script with DEL and SADD combines 'a' and 'b'")]
    [InlineData("MSET a 1 b 1", "MSET combines")]
    public async Task An_import_objects_unless_the_database_stays_whole(string commands, string objection)
    {
        string file = AppendOnlyFile(commands.Split(','));
        await ImportAsync(1, "cluster reshard --standalone", file, "--strict");
        Assert.Empty(await ContentsAsync());
        await ImportAsync(0, objection, file);
        await ImportAsync(0, "imported", file, "--strict", "--flush", "--db", "0:1");
    }

    [Fact]
    public Task Commands_that_work_on_a_spread_database_meet_no_objection() => ImportAsync(0, "imported", "--strict", AppendOnlyFile(
        "UNLINK a b", "MULTI", "DEL a", "DEL b", "EXEC", "MULTI", "INCR a", "RENAME a {a}2", "EXEC", "MULTI", "INCR b", "EXEC"));

    [Fact]
    public async Task The_importer_that_finishes_a_move_repeats_an_earlier_objection()
    {
        using var source = await RedisServer.StartAsync("valkey-9");
        var following = ImportAsync(1, "warning: a transaction or script with SET and SADD", source.Url, "--follow");
        await AcknowledgedAsync(source, following);
        await source.RunAsync("MULTI", "SET user:1 x", "SADD users 1", "EXEC");
        await AcknowledgedAsync(source, following);
        await ImportAsync(1, "do not switch yet: a transaction", source.Url, "--strict");
        await ImportAsync(0, "no move was unfinished", "--finish");
        await source.RunAsync("INCR mark");
        await following;
    }

    [Fact]
    public async Task A_job_queue_over_two_shards_needs_no_commit_for_each_job()
    {
        long before = await RecordsAsync();
        await ImportAsync(0, "imported", AppendOnlyFile(
            [.. Enumerable.Range(1, 500).SelectMany(i => (string[])[$"LPUSH a {i}", "RPOPLPUSH a b", $"LREM b 1 {i - 1}"])]));
        Assert.Equal(["0 b -1 [500]"], await ContentsAsync());
        Assert.InRange(await RecordsAsync() - before, 1, 50);

        async Task<long> RecordsAsync() => long.Parse(Regex.Match(await RunAsync("INFO"), @"(?<=master_repl_offset:)\d+").Value);
    }
}
