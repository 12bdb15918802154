using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Node.Tests.Import;

/// <summary>`--only-db` and `--match`.</summary>
[Trait("Tier", "2"), Trait("Needs", "redis redis-releases valkey")]
public sealed class SelectedImportTests(RunningNode node) : MoveFixture(node)
{
    private static readonly string[] Chosen = ["--only-db", "0,2", "--match", "a*", "--match", "mark"];

    [Theory]
    [InlineData("MSET a1 1 b 1 a2 2,DEL b a1,MSETNX c 1 a3 3,MSETEX 2 b 1 a2 5 XX", "0 a2 -1 '5',0 a3 -1 '3'")]
    [InlineData("SET a 5,RENAME a b,INCR a,MOVE a 1,INCR a,COPY a b,BITOP NOT b a,BF.ADD j 1", "0 a -1 '1'")]
    [InlineData("RPUSH a 1 2 3,RPOPLPUSH a b,LMOVE a b LEFT LEFT", "0 a -1 [2]")]
    [InlineData("SADD b 1 2,SMOVE b a 1,SMOVE b a 2,SMOVE a b 1,SORT a STORE a", "0 a -1 [2]")]
    [InlineData("SET a 1,SELECT 20,SET a 2,FLUSHALL,SELECT 2,INCR a,SELECT 1,FLUSHDB,SHUFFLE a,SWAPDB 1 3", "2 a -1 '1'")]
    public async Task A_command_has_its_effect_on_the_selected_keys_alone(string commands, string contents)
    {
        await ImportAsync(0, "imported", [AppendOnlyFile(commands.Split(',')), .. Chosen]);
        Assert.Equal(contents.Split(','), await ContentsAsync());
    }

    [Theory]
    [InlineData("SET b 5,RENAME b a"), InlineData("SELECT 1,SET a 5,MOVE a 0,SELECT 0"), InlineData("SET b 5,BITOP OR a b")]
    [InlineData("SELECT 1,SET a 5,COPY a a DB 0,SELECT 0"), InlineData("SELECT 2,SORT a1 BY w* STORE a")]
    public async Task A_key_that_depends_on_an_unselected_one_cannot_come(string commands)
    {
        string file = AppendOnlyFile(["INCR a2", .. commands.Split(','), "INCR a"]);
        await ImportAsync(1, "a key that is not selected", [file, .. Chosen]);
        await ImportAsync(0, "1 keys are missing or out of date: 'a'", [file, .. Chosen, "--partial"]);
        Assert.Equal(["0 a2 -1 '1'"], await ContentsAsync());
    }

    [Fact]
    public async Task A_selection_of_nothing_is_no_success()
    {
        using var source = await RedisServer.StartAsync("valkey-9");
        await source.RunAsync("SET a 1", "SAVE");
        foreach (string[] words in (string[][])[[source.Url], [source.Url, "--verify"], [source.PathOf("dump.rdb")]])
            await ImportAsync(1, "no key came with --match 'a*,b*'", [.. words, "--match", "a*,b*"]);
    }

    [Fact]
    public async Task A_live_move_a_file_and_their_comparisons_keep_to_the_selection()
    {
        using var source = await RedisServer.StartAsync("valkey-9");
        await source.RunAsync("MSET a 1 b 1", "RPUSH list 1", "SELECT 1", "SET a 1");
        await RunAsync("SELECT 1", "SET a mine");
        var following = ImportAsync(1, "another import has taken over", [source.Url, "--follow", "--flush", .. Chosen]);
        await AcknowledgedAsync(source, following);
        await source.RunAsync("DEL mark", "SELECT 2", "MSET a 2 b 2", "SELECT 1", "INCR a", "SAVE");
        await ImportAsync(2, "with --only-db 0 --only-db 2 --match 'a*' --match 'mark' is unfinished", source.Url);
        await ImportAsync(0, "clients can switch now", [source.Url, .. Chosen]);
        Assert.Equal(["0 a -1 '1'", "1 a -1 'mine'", "2 a -1 '2'"], await ContentsAsync());
        await RunAsync("SET c mine");
        await ImportAsync(0, "2 keys: no differences", [source.Url, "--verify", .. Chosen]);
        await RunAsync("DEL a", "SET a9 mine");
        await ImportAsync(0, "imported 1 keys", [source.PathOf("dump.rdb"), .. Chosen]);
        await ImportAsync(1, "2 keys: 1 differences", [source.PathOf("dump.rdb"), "--verify", .. Chosen]);
        await source.RunAsync("INCR mark");
        await following;
    }
}
