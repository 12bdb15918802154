using System.Data;
using System.Transactions;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using IsolationLevel = System.Data.IsolationLevel;

namespace Cluster.Sqlite.Client.Tests.OneClient;

/// <summary>What protects data with Npgsql or SqlClient works, or is refused.</summary>
[Collection(nameof(TestNode))]
public sealed class GuardTests(TestNode node)
{
    private const string Delete = "DELETE FROM t", Count = "SELECT count(*) FROM t";

    private readonly string _name = Service.NewName();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_ambient_transaction_is_refused_unless_the_application_has_left_it(bool isLocal)
    {
        using var client = NewClient(isLocal);
        var source = client.GetDatabase(_name);
        await using var db = source.CreateConnection();
        await using var context = NewContext(client);
        using (new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await using var command = source.CreateCommand(Delete);
            await using var batch = source.CreateBatch();
            batch.BatchCommands.Add(new ClusterSqliteBatchCommand(Delete));
            Func<Task>[] calls =
            [
                command.ExecuteNonQueryAsync, () => batch.ExecuteNonQueryAsync(), () => db.ExecuteAsync(Delete),
                () => Task.FromResult(db.Execute(Delete)), () => context.Database.ExecuteSqlRawAsync(Delete),
            ];
            foreach (var call in calls)
                Assert.Contains("TransactionScope", (await Assert.ThrowsAsync<InvalidOperationException>(call)).Message);
            using (new TransactionScope(TransactionScopeOption.Suppress)) Assert.Equal(1, db.ExecuteScalar<int>(Count));
        }

        await db.OpenAsync();
        using var transaction = new CommittableTransaction();
        Assert.Throws<NotSupportedException>(() => db.EnlistTransaction(transaction));
        db.EnlistTransaction(null);
        Assert.Equal(1, db.ExecuteScalar<int>(Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_save_in_a_scope_is_refused_on_an_open_connection_and_is_atomic_if_it_does_not_enlist(bool enlists)
    {
        using var client = NewClient(isLocal: false, $";Enlist={enlists}");
        using var context = NewContext(client);
        context.Database.ExecuteSqlRaw("CREATE TABLE Notes(Id INTEGER PRIMARY KEY, Text TEXT UNIQUE)");
        context.Database.OpenConnection();
        context.AddRange(new Note { Text = "twice" }, new Note { Text = "twice" });

        using (new TransactionScope())
            Assert.Throws(enlists ? typeof(NotSupportedException) : typeof(DbUpdateException), () => context.SaveChanges());

        Assert.Equal(0, context.Notes.Count());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_mode_that_only_reads_lets_a_write_through(bool isLocal)
    {
        using var client = NewClient(isLocal);
        using var db = client.GetDatabase(_name).OpenConnection();
        using var command = db.CreateCommand();
        command.CommandText = Delete + " RETURNING v";
        Assert.Throws<NotSupportedException>(() => command.ExecuteReader(CommandBehavior.SchemaOnly));
        foreach (string mode in (string[])["BEGIN TRANSACTION READONLY", "BEGIN; PRAGMA query_only = 1"])
        {
            db.Execute(mode);
            Assert.Equal(8, Assert.Throws<ClusterSqliteException>(() => db.Execute(Delete)).SqliteErrorCode);
            db.Execute("COMMIT; PRAGMA query_only = 0");
        }

        foreach (string sql in (string[])["BEGIN READ ONLY", "SET TRANSACTION READ ONLY", "SELECT * FROM t FOR UPDATE"])
            Assert.Throws<ClusterSqliteException>(() => db.Execute(sql));
        Assert.Throws<ArgumentException>(() => command.CreateParameter().Direction = ParameterDirection.Output);
        Assert.Equal(1, db.ExecuteScalar<int>(Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_isolation_level_repeats_its_reads_or_is_refused(bool isLocal)
    {
        using var client = NewClient(isLocal);
        using var db = client.GetDatabase(_name).OpenConnection();
        using var other = client.GetDatabase(_name).OpenConnection();
        Assert.Throws<ArgumentException>(() => db.BeginTransaction(IsolationLevel.Snapshot));
        using (var reading = db.BeginTransaction(IsolationLevel.ReadUncommitted))
        {
            Assert.Equal(1, db.ExecuteScalar<int>(Count, transaction: reading));
            other.Execute(Delete);
            Assert.Equal(1, db.ExecuteScalar<int>(Count, transaction: reading));
        }

        using var locking = db.BeginTransaction(IsolationLevel.RepeatableRead);
        Assert.Equal(5, Assert.Throws<ClusterSqliteException>(() => other.Execute(Delete, commandTimeout: 1)).SqliteErrorCode);
    }

    [Theory]
    [InlineData("Mode=ReadOnly")]
    [InlineData("ApplicationIntent=ReadOnly")]
    [InlineData("Target Session Attributes=read-only")]
    [InlineData("Options='-c default_transaction_read_only=on'")]
    [InlineData("SSL Mode=Require")]
    [InlineData("Encrypt=true")]
    [InlineData("Max Pool Size=5")]
    [InlineData("Connect Timeout=5")]
    [InlineData("Persist Security Info=false")]
    public void A_key_of_another_provider_is_refused(string key) => Assert.All(
        (Action[])
        [
            () => _ = new ClusterSqliteConnection($"Nodes=a;Database=a;{key}"), () => _ = new ClusterClient($"Hosts=a;{key}"),
            () => _ = new ClusterClient($"Data Source=:memory:;{key}"),
        ],
        create => Assert.Contains("unknown key", Assert.Throws<ArgumentException>(create).Message));

    private Notebook NewContext(ClusterClient client) => new(new DbContextOptionsBuilder<Notebook>().UseClusterSqlite(client, _name)
        .ConfigureWarnings(warnings => warnings.Ignore(RelationalEventId.AmbientTransactionWarning)).Options);

    private ClusterClient NewClient(bool isLocal, string keys = "")
    {
        var client = new ClusterClient($"{(isLocal ? "Data Source=:memory:" : $"Hosts={node.Host}")};Timeout=90{keys}");
        using var db = client.GetDatabase(_name).OpenConnection();
        db.Execute("CREATE TABLE IF NOT EXISTS t AS SELECT 1 AS v");
        return client;
    }
}
