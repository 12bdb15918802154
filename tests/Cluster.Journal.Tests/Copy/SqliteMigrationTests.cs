using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Cluster.TestSupport;

namespace Cluster.Journal.Tests.Copy;

// Inside the namespace, so that its member Events hides the tests' namespace of that name.
using static Cluster.Journal.Tests.Copy.SqlApplication;

[Collection(nameof(SharedNode)), Trait("Tier", "2")]
public sealed class SqliteMigrationTests(SharedNode shared) : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData("table-mapping = sqlite, delete-compatibility-mode = on, tag-write-mode = Csv, tag-read-mode = Csv")]
    public async Task Entities_recover_the_same_state_and_a_projection_goes_on_at_its_offset(string settings)
    {
        await using var sql = Start(settings);
        string[] ids = ["plain", "compacted", "shortened", "o'nly \"snapshot\" é"];
        var actors = await Task.WhenAll(ids.Select(sql.OldAsync));
        for (int round = 0; round < 9; round++) await actors[round % 3].PersistAsync(Events(40));
        foreach (var actor in actors[1..]) await actor.SaveAsync(new Noted("state"));
        await actors[1].DeleteAsync(120);
        await actors[2].DeleteAsync(100);
        await actors[2].PersistAsync(Events(2));
        if (settings != "") await sql.ExecuteAsync("DELETE FROM event_journal WHERE is_deleted"); // as the older plugins leave it

        if (settings != "") Assert.Contains("';", await shared.Node.JournalAsync(1, [.. sql.Migrate, "--tag-separator", ","]));
        Assert.Contains("compared 4 ids, 142 events and 3 snapshots", await shared.Node.JournalAsync(0, sql.Migrate));
        Assert.Equal(122, await sql.AssertSameAsync(ids));
        var old = await sql.App.ListAsync(sql.OldQueries.EventsByTag("é", Offset.NoOffset()).Take(71));
        foreach (int last in (int[])[0, 19, 70])
        {
            var offset = ReplicatedReadJournal.FromSqlOffset(((Sequence)old[last].Offset).Value);
            var rest = await sql.App.ListAsync(sql.App.Queries.CurrentEventsByTag("é", offset));
            Assert.Equal(old[(last + 1)..].Select(Describe), rest.Select(Describe));
            Assert.Equal(offset, ReplicatedReadJournal.FromSqlOffset(offset.Value));
        }

        await sql.App.PersistAsync("compacted", "new");
        Assert.Contains("written by an application", await shared.Node.JournalAsync(2, sql.Migrate));
        Assert.Equal(121, (await sql.App.ListAsync(sql.App.Queries.CurrentAllEvents()))[^1].SequenceNr);

        static object Describe(EventEnvelope one) => (one.PersistenceId, one.SequenceNr, one.Event, one.Timestamp);
    }

    [Fact]
    public async Task A_second_run_takes_late_commits_edits_and_erasures_and_a_failed_one_leaves_the_journal_closed()
    {
        await using var sql = Start();
        string[] ids = ["late", "edited", "holed", "cut", "erased", "reborn"];
        foreach (string id in ids) await (await sql.OldAsync(id)).PersistAsync(Events(5));
        await (await sql.OldAsync("erased")).SaveAsync(new Noted("secret"));
        await sql.ExecuteAsync("CREATE TABLE held AS SELECT * FROM journal WHERE ordering = 3; DELETE FROM journal WHERE ordering = 3");
        await shared.Node.JournalAsync(0, sql.Migrate);
        await sql.ExecuteAsync("""
            INSERT INTO journal SELECT * FROM held;
            UPDATE journal SET message = x'07000000', identifier = NULL WHERE persistence_id = 'edited' AND sequence_number = 2;
            DELETE FROM journal WHERE (persistence_id, sequence_number) IN (VALUES ('holed', 3), ('cut', 5));
            DELETE FROM journal WHERE persistence_id IN ('erased', 'reborn');
            DELETE FROM tags WHERE persistence_id IN ('erased', 'reborn');
            DELETE FROM snapshot
            """);
        await (await sql.OldAsync("reborn")).PersistAsync(new Noted("again"));

        Assert.Contains("has finished", await shared.Node.JournalAsync(2, sql.Migrate));
        Assert.Contains("row 2 of 'edited' has no serializer id", await shared.Node.JournalAsync(1, [.. sql.Migrate, "--again"]));
        Assert.Contains("migration is unfinished", (await Record.ExceptionAsync(() => sql.App.RecoverAsync("late")))?.Message);
        await shared.Node.JournalAsync(0, [.. sql.Migrate, "--serializer-id", "-4711"]);
        await sql.ExecuteAsync("UPDATE journal SET identifier = -4711 WHERE identifier IS NULL");
        Assert.Equal(19, await sql.AssertSameAsync(ids));
        Assert.Equal(19, (await sql.App.ListAsync(sql.App.Queries.CurrentAllEvents())).Length);
        Assert.Equal(ids.Except(["erased"]).Order(), (await sql.App.ListAsync(sql.App.Queries.CurrentPersistenceIds())).Order());

        await sql.ExecuteAsync($"ALTER TABLE snapshot RENAME TO own; VACUUM INTO '{_folder.Path}/other.db'");
        string[] other = ["migrate", sql.App.Name, "--sqlite", $"{_folder.Path}/other.db"];
        Assert.Contains("--snapshot-table none", await shared.Node.JournalAsync(2, other));
        Assert.Contains("is a copy of", await shared.Node.JournalAsync(2, [.. other, "--snapshot-table", "own"]));
    }

    [Fact]
    public async Task CopyAsync_keeps_tags_compacted_ids_and_deletions_and_names_the_ids_that_it_would_change()
    {
        await using var sql = Start();
        Task<long> CopyAsync(params string[] ids) =>
            ReplicatedPersistence.CopyAsync(sql.App.System, ids, "old.journal", "old.snapshot-store");
        var (tagged, compacted) = (await sql.OldAsync("tagged"), await sql.OldAsync("compacted"));
        await tagged.PersistAsync(new Tagged(new Noted("1"), ["t"]), new Tagged(new Noted("2"), ["t"]));
        await compacted.PersistAsync(new Noted("1"));
        await compacted.SaveAsync(new Noted("state"));
        await compacted.DeleteAsync(1);
        Assert.Equal(["compacted"], await RefusedAsync());
        Assert.Equal(2, await CopyAsync("tagged"));
        Assert.Equal(2, (await sql.App.ListAsync(sql.App.Queries.CurrentEventsByTag("t"))).Length);

        await tagged.DeleteAsync(1);
        await (await sql.OldAsync("adapted")).PersistAsync(new Paid(3));
        Assert.Equal(["adapted"], await RefusedAsync("tagged", "adapted"));
        Assert.Equal(1, await sql.AssertSameAsync("tagged", "compacted"));
        Assert.Equal(0, (await sql.App.RecoverAsync("adapted")).Highest);

        await sql.ExecuteAsync("DELETE FROM journal WHERE persistence_id <> 'compacted'; DELETE FROM snapshot");
        Assert.Equal(["compacted", "tagged"], await RefusedAsync());

        async Task<IEnumerable<string>> RefusedAsync(params string[] ids) =>
            (await Assert.ThrowsAsync<InvalidOperationException>(() => CopyAsync(ids))).Data.Keys.Cast<string>().Order();
    }

    [Fact]
    public async Task CopyAsync_takes_the_ids_in_chunks_if_it_is_to_copy_only_the_given_ones()
    {
        await using var sql = new SqlApplication(
            shared.Node, $"Data Source={_folder.Path}/old.db;Pooling=False",
            systemSettings: "akka.persistence.replicated-copy.only-given-ids = on");
        await (await sql.OldAsync("first")).PersistAsync(new Noted("1"));
        var later = await sql.OldAsync("later");
        await later.PersistAsync(new Noted("1"));
        await later.SaveAsync(new Noted("state"));
        await later.DeleteAsync(1);

        Assert.Equal(1, await ReplicatedPersistence.CopyAsync(sql.App.System, ["first"], "old.journal", "old.snapshot-store"));
        Assert.Equal(0, await ReplicatedPersistence.CopyAsync(sql.App.System, ["later"], "old.journal", "old.snapshot-store"));
        Assert.Equal(1, await sql.AssertSameAsync("first", "later"));
    }

    [Fact]
    public async Task The_driver_of_SQL_Server_gets_as_far_as_the_network()
    {
        string connection = $"Server=127.0.0.1,{Ports.TakeRange(1)};User Id=a;Connect Timeout=1;ConnectRetryCount=0";
        Assert.Contains("network-related", await shared.Node.JournalAsync(1, "migrate", "a", "--sqlserver", connection));
    }

    private SqlApplication Start(string settings = "") => new(shared.Node, $"Data Source={_folder.Path}/old.db;Pooling=False", settings);
}
