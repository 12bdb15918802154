using Akka.Persistence.Query;
using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Queries;
using Cluster.TestSupport;
using Xunit.Abstractions;

namespace Cluster.Journal.Tests.Copy;

// Inside the namespace, so that its member Events hides the tests' namespace of that name.
using static Cluster.Journal.Tests.Copy.SqlApplication;

[Collection(nameof(SharedNode)), Trait("Tier", "3"), Trait("Needs", "postgresql")]
public sealed class PostgresMigrationTests(SharedNode shared, ITestOutputHelper output) : IDisposable
{
    private readonly PostgresServer _server = PostgresServer.Start(Ports.TakeRange(1));

    private string Connection => $"Host=127.0.0.1;Port={_server.Port};Username=app;Database=postgres;Maximum Pool Size=20;Timeout=90";

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task Every_entity_recovers_the_same_state_although_the_application_writes_and_the_verb_is_killed()
    {
        int entities = Environment.GetEnvironmentVariable("CLUSTER_SCENARIOS") == "long" ? 2200 : 100;
        await using var sql = new SqlApplication(shared.Node, Connection);
        string[] ids = [.. Enumerable.Range(0, entities).Select(id => $"entity-{id}")];
        var actors = new Recorder.Handle[entities];
        await Parallel.ForAsync(0, entities, async (id, _) => actors[id] = await sql.OldAsync(ids[id]));
        await Parallel.ForAsync(0, 2 * entities, new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (turn, _) => await actors[turn % entities].PersistAsync(Events(250, taggedOneIn: 125)));
        for (int id = 0; id < entities; id += 20) await CompactAsync(actors[id]);

        using var stop = new CancellationTokenSource();
        var writers = Task.WhenAll(actors[..30].Chunk(10).Select(async some =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
            int turn = 0;
            for (; !stop.IsCancellationRequested && await pace.WaitForNextTickAsync(); turn++)
            {
                await some[turn % 10].PersistAsync(Events(3));
                if (turn % 37 == 36) await CompactAsync(some[turn % 10]);
            }

            return 3 * turn;
        }));
        await KillAsync(sql, atOrdering: 100 * entities);
        await KillAsync(sql, atOrdering: 300 * entities);
        output.WriteLine(await shared.Node.JournalAsync(1, sql.Migrate));
        await stop.CancelAsync();
        output.WriteLine($"{(await writers).Sum()} events were written meanwhile");
        output.WriteLine(await shared.Node.JournalAsync(0, sql.Migrate));

        output.WriteLine($"{entities} entities recover the same {await sql.AssertSameAsync(ids)} events");
        var tagged = await sql.App.ListAsync(sql.App.Queries.CurrentEventsByTag("paid", Offset.NoOffset()));
        // The plugin leaves the tags of the last deleted event in their table.
        object? expected = await sql.ExecuteAsync("""
            SELECT string_agg(journal.persistence_id || sequence_nr, '' ORDER BY ordering)
            FROM tags JOIN journal ON ordering = ordering_id WHERE tag = 'paid' AND NOT deleted
            """);
        Assert.Equal((string?)expected, string.Concat(tagged.Select(one => one.PersistenceId + one.SequenceNr)));
        output.WriteLine($"{tagged.Length} tagged events have the same order");
    }

    [Theory]
    [InlineData("public")]
    [InlineData("dbo")]
    public async Task The_tables_of_the_older_plugins_are_found(string schema)
    {
        await using var sql = new SqlApplication(
            shared.Node, Connection, "table-mapping = postgresql, delete-compatibility-mode = on, tag-write-mode = Both");
        var actor = await sql.OldAsync("a");
        await actor.PersistAsync(Events(5));
        await CompactAsync(actor);
        await actor.PersistAsync(Events(5));
        // As the mapping sql-server has them.
        await sql.ExecuteAsync("""
            CREATE SCHEMA dbo;
            CREATE TABLE dbo."EventJournal"
              ("Ordering", "IsDeleted", "PersistenceId", "SequenceNr", "Timestamp", "Tags", "Payload", "SerializerId", "Manifest") AS
              SELECT ordering, is_deleted, persistence_id, sequence_nr, created_at, tags, payload, serializer_id, manifest
              FROM event_journal;
            CREATE TABLE dbo."Metadata" ("PersistenceId", "SequenceNr") AS SELECT persistence_id, sequence_nr FROM metadata;
            CREATE TABLE dbo."SnapshotStore" ("PersistenceId", "SequenceNr", "Timestamp", "Snapshot", "Manifest", "SerializerId") AS
              SELECT persistence_id, sequence_nr, localtimestamp, payload, manifest, serializer_id FROM snapshot_store
            """);
        await shared.Node.JournalAsync(0, [.. sql.Migrate, "--schema", schema]);
        Assert.Equal(5, await sql.AssertSameAsync("a"));
        Assert.Equal(2, (await sql.App.ListAsync(sql.App.Queries.CurrentEventsByTag("paid"))).Length);
    }

    private static async Task CompactAsync(Recorder.Handle actor)
    {
        await actor.SaveAsync(new Noted($"{Guid.NewGuid()}"));
        await actor.DoAsync<DeleteMessagesSuccess>(one => one.DeleteMessages(one.LastSequenceNr));
    }

    private async Task KillAsync(SqlApplication sql, long atOrdering)
    {
        using var verb = Verb.Start(shared.Node, [.. sql.Migrate, "--follow"]);
        try
        {
            var partition = Store.Of(sql.App.System).Partitions[0];
            var peek = Request.Of("JOURNAL.PEEK", partition.Key, "a");
            for (long time = Tail.MigratedTime; time <= Tail.MigratedTime + atOrdering; time += 5000)
                await Client.EventuallyAsync(async () => Assert.True((await partition.CallAsync(peek)).Number > time));
        }
        finally
        {
            verb.Kill();
            output.WriteLine($"{await verb.StandardOutput.ReadToEndAsync()}{await verb.StandardError.ReadToEndAsync()}(killed)");
        }
    }
}
