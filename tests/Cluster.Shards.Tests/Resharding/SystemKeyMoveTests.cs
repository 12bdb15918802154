using System.Text;
using Cluster.Commands.Import;
using Cluster.Commands.Journals;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Commands.Scripting;
using Cluster.Server.Sqlite;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Resharding;
using Cluster.Storage.Keys;
using Xunit;

namespace Cluster.Shards.Tests.Resharding;

/// <summary>Shards 0 and 1 become 2, 3 and 4. The names b, c, d and a have the hash slots 3300, 7365, 11298 and 15495.</summary>
public sealed class SystemKeyMoveTests : IChildWrites
{
    private readonly Dictionary<(int Child, string Key), byte[]> _stored = [];
    private readonly SystemKeyMove _move;

    public SystemKeyMoveTests() => _move = new(Map, this);

    private static ShardMap Map => ShardMap.Initial(2).WithMoveTo([.. Enumerable.Range(0, 3).Select(shard => KeyRange.Initial(shard, 3))]);

    [Theory, InlineData("fn/catalog"), InlineData("sc/state")]
    public void The_one_copy_of_the_code_goes_from_the_first_parent_to_the_first_child(string key)
    {
        foreach (int parent in Map.Parents) _move.Change(parent, ScriptKeys.Of(key), [(byte)parent], isPut: true);
        Assert.Equal([(2, 0)], _stored.Select(pair => (pair.Key.Child, (int)pair.Value[0])));
    }

    [Fact]
    public void Page_logs_and_journals_follow_their_names()
    {
        _move.Change(0, PageLogFormat.HeadKey("sqlite/b"), [1], isPut: true);
        _move.Change(0, PageLogFormat.PartKey("bucket/c", 0, 7, 0), [2], isPut: true);
        _move.Change(1, JournalKeys.Of("j:{a}"u8, JournalKeys.Events, "b"u8, new ByteBuffer()), [3], isPut: true);
        Assert.Equal([(2, 1), (3, 2), (4, 3)], _stored.Select(pair => (pair.Key.Child, (int)pair.Value[0])).Order());
        _move.Change(0, PageLogFormat.HeadKey("sqlite/b"), [], isPut: false);
        Assert.Equal(2, _stored.Count);
    }

    [Fact]
    public void Each_child_gets_the_catalog_entries_of_its_logs_from_the_last_catalog_of_each_parent()
    {
        Catalog(0, "b", "c");
        Catalog(1, "a", "z");
        Catalog(1, "d", "k");
        Catalog(0, "c");
        Assert.Equal(["", "c k", "d"], Enumerable.Range(2, 3).Select(child =>
            string.Join(' ', DatabaseCatalog.Parse(Stored(child, "sqlite-catalog")).Databases.Keys.Order())));
        Assert.Equal("id-c", DatabaseCatalog.Parse(Stored(3, "sqlite-catalog")).IdOf("c"));

        void Catalog(int parent, params string[] names)
        {
            string entries = string.Join(',', names.Select(name => $$"""
                "{{name}}": {"id": "id-{{name}}", "isDeleted": false}
                """));
            Change(parent, "sqlite-catalog", $$"""{"version": 1, "revision": 9, "databases": { {{entries}} } }""");
        }
    }

    [Fact]
    public void Children_get_the_functions_of_the_shard_that_orders_their_changes_also_if_its_number_is_not_the_lowest()
    {
        var split = ShardMap.Initial(2).WithMoveTo([KeyRange.Initial(0, 4), KeyRange.Initial(1, 4), KeyRange.Initial(1, 2)]).Finished;
        var move = new SystemKeyMove(split.WithMoveTo([KeyRange.Initial(0, 1)]), this);
        foreach (int parent in split.Serving) move.Change(parent, ScriptKeys.Of("fn/catalog"), [(byte)parent], isPut: true);
        Assert.Equal([2], Stored(4, "fn/catalog"));
    }

    [Theory]
    [InlineData("new-kind", "unknown kind")]
    [InlineData("pl/sqlite/a/head", "belongs to another shard")]
    [InlineData("sqlite-catalog", "cannot be read")]
    [InlineData("import", "cluster import --finish")]
    public void A_key_that_cannot_move_refuses_the_move(string key, string reason) =>
        Assert.Contains(reason, Assert.Throws<MoveRefusedException>(() => Change(0, key, """{"version": 2, "databases": {}}""")).Message);

    [Fact]
    public void The_token_of_an_import_stays_behind()
    {
        _move.Change(0, ImportCommands.Token.Span, [1], isPut: true);
        Assert.Empty(_stored);
    }

    void IChildWrites.Put(int child, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt, byte tag) =>
        _stored[(child, NameOf(key))] = value.ToArray();

    void IChildWrites.Delete(int child, ReadOnlySpan<byte> key) => _stored.Remove((child, NameOf(key)));

    private static string NameOf(ReadOnlySpan<byte> key) => Encoding.Latin1.GetString(key[SystemKeys.Prefix.Length..]);

    private byte[]? Stored(int child, string key) => _stored.GetValueOrDefault((child, key));

    private void Change(int parent, string key, string? value) =>
        _move.Change(parent, ScriptKeys.Of(key), Encoding.UTF8.GetBytes(value ?? ""), isPut: value is not null);
}
