using System.Data.Common;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Query;
using Akka.Serialization;

namespace Cluster.Journal.Tests.Copy;

/// <summary>
/// An application with Akka.Persistence.Sql as the plugins "old", beside the replicated ones. <see cref="Paid"/> has a serializer and a
/// read adapter of its own, and <see cref="Noted"/> is JSON.
/// </summary>
internal sealed class SqlApplication : IAsyncDisposable
{
    private readonly string _connection;
    private readonly bool _isSqlite;

    public SqlApplication(ClusterNode node, string connection, string settings = "", string systemSettings = "")
    {
        (_connection, _isSqlite) = (connection, connection.StartsWith("Data Source", StringComparison.Ordinal));
        string adapters = $$"""
            event-adapters.cents = "{{typeof(ToCents).AssemblyQualifiedName}}"
            event-adapter-bindings { "{{typeof(Paid).FullName}}, Cluster.Journal.Tests" = cents }
            """;
        App = new Application([node.Endpoint], $$"""
            akka.actor.serializers.paid = "{{typeof(PaidSerializer).AssemblyQualifiedName}}"
            akka.actor.serialization-bindings { "{{typeof(Paid).FullName}}, Cluster.Journal.Tests" = paid }
            {{systemSettings}}
            akka.persistence.journal.replicated {
              {{adapters}}
            }
            """);
        Config common = $$"""
            connection-string = "{{connection.Replace('\\', '/')}}", provider-name = "{{(_isSqlite ? "SQLite.MS" : "PostgreSQL.15")}}"
            journal-sequence-retrieval { query-delay = 10ms, max-tries = 1 }
            refresh-interval = 100ms
            write-plugin = old.journal, circuit-breaker.call-timeout = 90s, recovery-event-timeout = 90s, query-throttle-timeout = 90s
            {{adapters}}
            {{settings}}
            """;
        (string, string)[] sections =
            [("journal", "old.journal"), ("snapshot-store", "old.snapshot-store"), ("query.journal", SqlReadJournal.Identifier)];
        foreach (var (kind, path) in sections)
        {
            var section = common.WithFallback(SqlPersistence.DefaultConfiguration.GetConfig($"akka.persistence.{kind}.sql"));
            App.System.Settings.InjectTopLevelFallback(section.MoveTo(path));
        }
    }

    public Application App { get; }

    public SqlReadJournal OldQueries => App.System.ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);

    public string[] Migrate => ["migrate", App.Name, _isSqlite ? "--sqlite" : "--postgresql", _connection];

    public static object[] Events(int count, int taggedOneIn = 2) =>
    [
        .. Enumerable.Range(1, count).Select(object (n) =>
            n % taggedOneIn == 0 ? new Tagged(new Paid(n), ["paid", "é"]) : n % 10 == 1 ? new Noted($"{n}") : new Paid(n)),
    ];

    public Task<Recorder.Handle> OldAsync(string id) => App.RecoverAsync(id, plugin: "old");

    /// <summary>Returns the number of recovered events.</summary>
    public async Task<int> AssertSameAsync(params IEnumerable<string> ids)
    {
        int count = 0;
        await Parallel.ForEachAsync(ids, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (id, _) =>
        {
            var (old, copy) = (await OldAsync(id), await App.RecoverAsync(id));
            Assert.Equal((id, old.Highest, old.Snapshot), (id, copy.Highest, copy.Snapshot));
            Assert.True(old.Events.SequenceEqual(copy.Events), $"the events of {id} differ");
            Interlocked.Add(ref count, copy.Events.Count);
            App.System.Stop(old.Actor);
            App.System.Stop(copy.Actor);
        });
        return count;
    }

    public async Task<object?> ExecuteAsync(string sql)
    {
        await using DbConnection connection =
            _isSqlite ? new Microsoft.Data.Sqlite.SqliteConnection(_connection) : new Npgsql.NpgsqlConnection(_connection);
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        return await command.ExecuteScalarAsync();
    }

    public ValueTask DisposeAsync() => App.DisposeAsync();

    internal sealed record Paid(int Amount, string Manifest = "");

    internal sealed record Noted(string Text);

    internal sealed class ToCents : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Single(new Paid(100 * ((Paid)evt).Amount, manifest));
    }

    internal sealed class PaidSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => -4711;

        public override string Manifest(object o) => "paid-v1";

        public override byte[] ToBinary(object obj) => BitConverter.GetBytes(((Paid)obj).Amount);

        public override object FromBinary(byte[] bytes, string manifest) =>
            manifest == "paid-v1" ? new Paid(BitConverter.ToInt32(bytes)) : throw new FormatException(manifest);
    }
}
