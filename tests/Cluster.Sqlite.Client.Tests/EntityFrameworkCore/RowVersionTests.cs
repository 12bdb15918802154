using System.ComponentModel.DataAnnotations;
using Cluster.TestSupport;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

[Collection(nameof(TestNode))]
public sealed class RowVersionTests(TestNode node)
{
    private const string TableFromBefore = "CREATE TABLE Accounts(Id INTEGER PRIMARY KEY, Balance, Owner_Name, Version DEFAULT 0); "
        + "INSERT INTO Accounts(Id, Balance) VALUES(1, 0)";

    private const string Count = "CREATE TRIGGER count AFTER UPDATE ON Accounts "
        + "BEGIN UPDATE Accounts SET Owner_Name = NULL, [Version] = Version + 1 WHERE Id = new.Id; END";

    private readonly string _database = node.NewDatabase();

    [Fact]
    public void A_version_in_bytes_finds_every_other_writer() => FindsEveryWriter<byte[]>();

    [Fact]
    public void A_version_as_a_number_finds_every_other_writer() => FindsEveryWriter<uint>();

    [Theory]
    [InlineData("UPDATE Accounts SET Balance = 2")]
    [InlineData("REPLACE INTO Accounts(Id, Balance) VALUES(1, 2)")]
    public void A_table_from_before_gets_its_triggers_even_if_the_first_save_is_rolled_back(string write)
    {
        using var raw = TestNode.Open(_database);
        raw.Execute(TableFromBefore);
        using var bank = new Bank<uint>(_database);
        using (bank.Database.BeginTransaction()) Open(bank);
        Open(bank);
        bank.Accounts.Single(account => account.Id == 1).Balance = 1;
        raw.Execute(write);
        Assert.Throws<DbUpdateConcurrencyException>(() => bank.SaveChanges());
    }

    [Fact]
    public void A_read_of_a_table_from_before_needs_no_write_lock()
    {
        using var raw = TestNode.Open(_database);
        raw.Execute(TableFromBefore);
        using var writer = raw.BeginTransaction();
        using var bank = new Bank<uint>(_database);
        Assert.Single(bank.Accounts);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Triggers_that_another_process_has_dropped_come_back(bool isFile)
    {
        using var folder = new TemporaryFolder();
        string place = isFile ? $"Data Source={folder.Path}/bank.db" : _database;
        using Bank<uint> bank = new(place), other = new(place + ";Pooling=false");
        bank.Database.EnsureCreated();
        Open(bank);
        other.Database.ExecuteSqlRaw("DROP TABLE Accounts; " + TableFromBefore);
        var account = bank.Accounts.Single();
        account.Balance = 1;
        bank.SaveChanges();
        other.Database.ExecuteSqlRaw("UPDATE Accounts SET Balance = 5");
        account.Balance = 2;
        Assert.Throws<DbUpdateConcurrencyException>(() => bank.SaveChanges());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_version_that_the_application_counts_is_left_to_it(bool hadOurTriggers)
    {
        using var raw = TestNode.Open(_database);
        using var bank = new Bank<long>(_database);
        if (hadOurTriggers) bank.Database.EnsureCreated();
        raw.Execute(hadOurTriggers ? "INSERT INTO Accounts(Id, Balance, Version) VALUES(1, 0, 0)" : TableFromBefore);
        raw.Execute("UPDATE Accounts SET Version = 7; " + Count);
        var account = bank.Accounts.Single();
        long before = account.Version;
        account.Balance = 1;
        await bank.SaveChangesAsync();
        raw.Execute("UPDATE Accounts SET Balance = 2");
        Assert.Equal(before + 2, bank.Accounts.AsNoTracking().Single().Version);
    }

    [Fact]
    public void A_trigger_that_would_run_twice_is_named_and_runs_once()
    {
        const string Audit = "ON Accounts BEGIN UPDATE Log SET Version = Version + 1; END";
        using var raw = TestNode.Open(_database);
        raw.Execute($"{TableFromBefore}; CREATE TABLE Log(Version); INSERT INTO Log VALUES(0); CREATE TRIGGER audit AFTER UPDATE {Audit}");
        using var bank = new Bank<uint>(_database);
        bank.Accounts.ExecuteUpdate(set => set.SetProperty(one => one.Balance, 1));
        Assert.Contains("the trigger audit would run twice", Assert.Throws<NotSupportedException>(() => Open(bank)).Message);
        raw.Execute($"DROP TRIGGER audit; CREATE TRIGGER audit AFTER UPDATE OF Balance, Owner_Name {Audit}");
        bank.SaveChanges();
        raw.Execute("UPDATE Accounts SET Balance = 2 WHERE Id = 1");
        Assert.Equal(2, bank.Database.SqlQuery<int>($"SELECT Version AS Value FROM Log").Single());
    }

    [Fact]
    public void A_migration_ends_and_begins_the_versions_of_a_column()
    {
        using var with = new Ledger(_database, null, static model => model.Entity<Payment>().Property<uint>("Version").IsRowVersion());
        using var without = new Ledger(_database, null, static model => model.Entity<Payment>().Property<uint>("Version"));
        with.With(new Payment());
        Assert.True(without.GetService<IMigrationsModelDiffer>().HasDifferences(ModelOf(with), ModelOf(without)));
        without.MigrateFrom(with);

        // An instance with the former model still saves.
        var payment = with.Add(new Payment()).Entity;
        with.SaveChanges();
        payment.Count++;
        with.SaveChanges();
        Assert.False(ChangesVersion());
        with.MigrateFrom(without);
        Assert.True(ChangesVersion());

        static IRelationalModel ModelOf(Ledger ledger) => ledger.GetService<IDesignTimeModel>().Model.GetRelationalModel();

        bool ChangesVersion()
        {
            var version = without.Payments.Where(one => one.Id == 1).Select(one => EF.Property<uint>(one, "Version"));
            uint before = version.Single();
            without.Database.ExecuteSqlRaw("UPDATE Payments SET Payer = 'Ada'");
            return version.Single() != before;
        }
    }

    [Fact]
    public void A_rename_that_was_written_by_hand_replaces_the_triggers()
    {
        using var first = new Ledger(_database, null, static model => model.Entity<Payment>().Property<uint>("Version").IsRowVersion());
        using var next = new Ledger(_database, null, static model =>
            model.Entity<Payment>().ToTable("Paid").Property<uint>("Version").IsRowVersion());
        first.With();
        var migration = new MigrationBuilder(activeProvider: null);
        migration.RenameTable("Payments", newName: "Paid");
        var commands = next.GetService<IMigrationsSqlGenerator>().Generate(migration.Operations, next.GetService<IDesignTimeModel>().Model);
        foreach (var command in commands) next.Database.ExecuteSqlRaw(command.CommandText);
        var triggers = next.Database.SqlQuery<string>($"SELECT name FROM sqlite_master WHERE type = 'trigger' ORDER BY 1").ToList();
        Assert.Equal(["Paid_Version_row_version", "Paid_Version_row_version_insert"], triggers);
    }

    [Fact]
    public void A_rebuilt_table_keeps_its_trigger()
    {
        using var first = new Ledger(_database, null, static model => model.Entity<Payment>().Property<uint>("Version").IsRowVersion());
        using var next = new Ledger(_database, null, static model =>
            model.Entity<Payment>().Ignore(payment => payment.Count).Property<uint>("Version").IsRowVersion());
        first.With(new Payment());
        var payment = next.Payments.Single();
        next.MigrateFrom(first);
        next.Database.ExecuteSqlRaw("UPDATE Payments SET Payer = 'Ada'");
        next.Remove(payment);
        Assert.Throws<DbUpdateConcurrencyException>(() => next.SaveChanges());
    }

    [Fact]
    public void A_version_of_another_type_needs_a_trigger_of_the_application()
    {
        using var bank = new Bank<string>(_database);
        bank.Database.EnsureCreated();
        bank.Database.ExecuteSqlRaw(
            "CREATE TRIGGER gone AFTER DELETE ON Accounts BEGIN UPDATE Accounts SET Version = random(); END; "
            + "CREATE TRIGGER idle AFTER UPDATE ON Accounts BEGIN SELECT 1 WHERE new.Version = old.Version; END");
        Assert.Contains("Nothing changes", Assert.Throws<NotSupportedException>(() => Open(bank)).Message);
        bank.Database.ExecuteSqlRaw("CREATE TRIGGER own AFTER UPDATE ON Accounts BEGIN UPDATE Accounts SET Version = random(); END");
        bank.SaveChanges();
        Assert.Single(bank.Accounts);
    }

    [Fact]
    public void Two_versions_in_a_table_are_refused_by_name()
    {
        using var ledger = new Ledger(_database, null, static model =>
        {
            model.Entity<Payment>().Property<uint>("First").IsRowVersion();
            model.Entity<Payment>().Property<uint>("Second").IsRowVersion();
        });
        var refusal = Assert.Throws<NotSupportedException>(() => ledger.With(new Payment()));
        Assert.Matches("Payments has two row versions, (First and Second|Second and First)", refusal.Message);
    }

    [Fact]
    public void Saves_work_with_recursive_triggers()
    {
        using var bank = new Bank<uint>(_database);
        bank.Database.EnsureCreated();
        bank.Database.OpenConnection();
        bank.Database.ExecuteSqlRaw("PRAGMA recursive_triggers = ON");
        var account = bank.Add(new Account<uint>()).Entity;
        bank.SaveChanges();
        account.Balance++;
        bank.SaveChanges();
        Assert.Equal(account.Version, bank.Accounts.AsNoTracking().Single().Version);
        bank.Accounts.ExecuteUpdate(set => set.SetProperty(one => one.Balance, 7));
        Assert.NotEqual(account.Version, bank.Accounts.AsNoTracking().Single().Version);
    }

    private static void Open<T>(Bank<T> bank)
    {
        bank.Add(new Account<T>());
        bank.SaveChanges();
        bank.ChangeTracker.Clear();
    }

    private void FindsEveryWriter<T>()
    {
        using Bank<T> bank = new(_database), other = new(_database);
        bank.Database.EnsureCreated();
        using var raw = TestNode.Open(_database);
        var account = bank.Add(new Account<T> { Owner = new() { Name = "Ada" } }).Entity;
        bank.SaveChanges();
        Action[] writers =
        [
            () =>
            {
                other.Accounts.Single().Owner!.Name = "Bo";
                other.SaveChanges();
            },
            () => other.Accounts.ExecuteUpdate(set => set.SetProperty(one => one.Balance, 7)),
            () => raw.Execute("PRAGMA recursive_triggers = ON; UPDATE Accounts SET Balance = Balance"),
            () => raw.Execute("REPLACE INTO Accounts(Id, Balance, Owner_Name) VALUES(1, 0, 'Cy')"),
            () => raw.Execute("REPLACE INTO Accounts SELECT * FROM Accounts"),
            () => WriteBack("OFF"),
            () => WriteBack("ON"),
        ];
        foreach (var write in writers)
        {
            // Each save gives the entity the stored version.
            for (int i = 0; i < 2; i++)
            {
                account.Balance++;
                account.Owner!.Name += "+";
                bank.SaveChanges();
            }

            write();
            account.Balance++;
            Assert.Throws<DbUpdateConcurrencyException>(() => bank.SaveChanges());
            bank.ChangeTracker.Clear();
            account = bank.Accounts.Single();
        }

        void WriteBack(string recursion)
        {
            raw.Execute($"PRAGMA recursive_triggers = {recursion}; CREATE TABLE Earlier AS SELECT Version FROM Accounts");
            raw.Execute("UPDATE Accounts SET Balance = 3; UPDATE Accounts SET Version = (SELECT Version FROM Earlier); DROP TABLE Earlier");
        }
    }

    private sealed class Bank<T>(string database) : DbContext(new DbContextOptionsBuilder().UseClusterSqlite(database).Options)
    {
        public DbSet<Account<T>> Accounts => Set<Account<T>>();
    }

    private sealed class Account<T>
    {
        public int Id { get; set; }

        public int Balance { get; set; }

        public Owner? Owner { get; set; }

        [Timestamp]
        public T? Version { get; set; }
    }

    [Owned]
    private sealed class Owner
    {
        public required string Name { get; set; }
    }
}
