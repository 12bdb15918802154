using System.Security.Cryptography;
using Cluster.Client;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using static Microsoft.EntityFrameworkCore.DatabaseServer;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

[Collection(nameof(TestNode))]
public sealed class GeneratedKeyTests(TestNode node) : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private ClusterClient? _client;

    public static TheoryData<string> Places => ["node", "client"];

    public void Dispose()
    {
        _client?.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [MemberData(nameof(Places))]
    public async Task No_rollback_frees_a_key(string place)
    {
        string database = DatabaseIn(place);
        using Ledger db = new Ledger(database, PostgreSql).With(), other = new(database, PostgreSql);
        using (db.Database.BeginTransaction()) Assert.Equal(1, Add(db));
        await using (var transaction = await other.Database.BeginTransactionAsync())
        {
            await transaction.CreateSavepointAsync("a");
            Assert.Equal(2, Add(other));
            await transaction.RollbackToSavepointAsync("a");
            Assert.Equal(3, Add(other));
            await transaction.RollbackToSavepointAsync("a");
            await transaction.CommitAsync();
        }

        Assert.Equal(4, Add(db));
        db.Database.ExecuteSqlRaw("CREATE TABLE Notes(Payment REFERENCES Payments DEFERRABLE INITIALLY DEFERRED)");
        using (var failing = db.Database.BeginTransaction())
        {
            Assert.Equal(5, Add(db));
            db.Database.ExecuteSqlRaw("INSERT INTO Notes VALUES(99)");
            Assert.ThrowsAny<SqliteException>(failing.Commit);
        }

        using (var dropped = new Ledger(database, PostgreSql))
        {
            dropped.Database.OpenConnection();
            dropped.Database.UseTransaction(dropped.Database.GetDbConnection().BeginTransaction());
            Assert.Equal(6, Add(dropped));
        }

        Assert.Equal(7, Add(other));
        Assert.Equal([4, 7], db.Payments.OrderBy(payment => payment.Id).Select(payment => payment.Id));
    }

    [Theory]
    [MemberData(nameof(Places))]
    public void A_counter_that_the_application_resets_begins_again(string place)
    {
        using var db = new Ledger(DatabaseIn(place), SqlServer).With(new Payment(), new Payment());
        using (db.Database.BeginTransaction()) Add(db);
        db.Database.ExecuteSqlRaw("DELETE FROM Payments; DELETE FROM sqlite_sequence");
        Assert.Equal(1, Add(db));
    }

    [Theory]
    [MemberData(nameof(Places))]
    public void A_reset_that_is_rolled_back_frees_no_key(string place)
    {
        using var db = new Ledger(DatabaseIn(place), PostgreSql).With();
        using (db.Database.BeginTransaction()) Assert.Equal(1, Add(db));
        using (db.Database.BeginTransaction()) db.Database.ExecuteSqlRaw("DELETE FROM sqlite_sequence");
        using (db.Database.BeginTransaction()) db.Database.ExecuteSqlRaw("DROP TABLE Payments");
        Assert.Equal(2, Add(db));
    }

    [Fact]
    public void The_files_of_a_folder_keep_a_key_that_was_rolled_back_until_the_database_is_deleted()
    {
        using (var db = new Ledger(DatabaseIn("client"), PostgreSql).With())
        using (db.Database.BeginTransaction())
        {
            Assert.Equal(1, Add(db));
        }

        _client!.Dispose();
        string entry = Convert.ToHexString(SHA256.HashData("Payments"u8)[..8]) + "0100000000000000";
        Assert.Equal(entry, Convert.ToHexString(File.ReadAllBytes($"{_folder.Path}/ledger.db-keys")));

        // No connection of this process has seen these names, as after a restart.
        foreach (string file in Directory.GetFiles(_folder.Path))
        {
            File.Copy(file, file.Replace("ledger.db", "copy.db"));
            if (file.EndsWith("-keys", StringComparison.Ordinal)) File.Copy(file, file.Replace("ledger.db", "deleted.db"));
        }

        using Ledger copy = new($"Folder={_folder.Path};Database=copy", PostgreSql);
        using Ledger deleted = new($"Folder={_folder.Path};Database=deleted", PostgreSql);
        Assert.Equal((2, 1), (Add(copy), Add(deleted.With())));
    }

    [Fact]
    public async Task Connections_to_a_folder_never_get_the_same_key()
    {
        string database = DatabaseIn("client");
        new Ledger(database, PostgreSql).With().Dispose();
        int[][] keys = await Task.WhenAll(Enumerable.Range(0, 4).Select(lane => Task.Run(() => Enumerable.Range(0, 25).Select(_ =>
        {
            using var db = new Ledger(database, PostgreSql);
            using var rolledBack = lane % 2 == 0 ? db.Database.BeginTransaction() : null;
            return Add(db);
        }).ToArray())));
        Assert.Equal(Enumerable.Range(1, 100), keys.SelectMany(lane => lane).Order());
    }

    [Fact]
    public void A_key_with_a_converter_is_not_generated_again()
    {
        using var db = new Ledger(node.NewDatabase(), PostgreSql, static model =>
            model.Entity<Payment>().Property(payment => payment.Id).HasConversion(id => (long)id, id => (int)id).ValueGeneratedOnAdd());
        db.With();
        using (db.Database.BeginTransaction()) Assert.Equal(1, Add(db));
        Assert.Equal(2, Add(db));
    }

    [Theory]
    [MemberData(nameof(Places))]
    public void The_raise_of_a_counter_is_no_change(string place)
    {
        using var db = new Ledger(DatabaseIn(place), PostgreSql).With(new Payment(), new Payment(), new Payment());
        db.Database.OpenConnection();
        using (db.Database.BeginTransaction())
        {
            Add(db);
            db.Database.ExecuteSqlRaw("UPDATE Payments SET Count = 0");
        }

        long before = Total();
        db.Database.ExecuteSqlRaw("UPDATE Payments SET Count = changes() WHERE Id = 1");
        Assert.Equal(before + 1, Total());
        Assert.Equal(4, db.Payments.Max(payment => payment.Count));

        long Total() => db.Database.SqlQueryRaw<long>("SELECT total_changes()").AsEnumerable().Single();
    }

    [Fact]
    public void Without_the_rules_keys_are_those_of_SQLite()
    {
        using var db = new Ledger(node.NewDatabase(), server: null).With();
        using (db.Database.BeginTransaction()) Add(db);
        db.ChangeTracker.Clear();
        Assert.Equal(1, Add(db));
    }

    [Fact]
    public void A_rebuilt_table_keeps_its_counter()
    {
        string database = node.NewDatabase();
        using var first = new Ledger(database, PostgreSql).With(new Payment());
        using var next = new Ledger(database, PostgreSql, static model => model.Entity<Payment>().Ignore(payment => payment.Count));
        using (first.Database.BeginTransaction()) Assert.Equal(2, Add(first));
        next.MigrateFrom(first);
        Assert.Equal(3, Add(next));
    }

    private static int Add(Ledger db)
    {
        var payment = db.Add(new Payment()).Entity;
        db.SaveChanges();
        return payment.Id;
    }

    private string DatabaseIn(string place) =>
        place == "node" ? node.NewDatabase() : (_client = new($"Data Source={_folder.Path}")).GetDatabase("ledger").ConnectionString;
}
