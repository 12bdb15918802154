using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

[Collection(nameof(TestNode))]
public sealed class RowVersionTests(TestNode node)
{
    private readonly string _database = node.NewDatabase();

    [Fact]
    public void A_version_in_bytes_finds_every_other_writer() => FindsEveryWriter<byte[]>();

    [Fact]
    public void A_version_as_a_number_finds_every_other_writer() => FindsEveryWriter<uint>();

    [Fact]
    public void A_table_from_before_gets_its_trigger_even_if_the_first_attempt_is_rolled_back()
    {
        using var raw = TestNode.Open(_database);
        raw.Execute("CREATE TABLE Accounts(Id INTEGER PRIMARY KEY, Balance, Owner_Name, Version BLOB)");
        raw.Execute("INSERT INTO Accounts(Id, Balance) VALUES(1, 0)");
        using var bank = new Bank<byte[]>(_database);
        using (bank.Database.BeginTransaction()) Assert.Equal(2, bank.Accounts.Count() + bank.Accounts.Count());
        bank.Accounts.Single().Balance = 1;
        raw.Execute("UPDATE Accounts SET Balance = 2");
        Assert.Throws<DbUpdateConcurrencyException>(() => bank.SaveChanges());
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
        bank.Add(new Account<string>());
        Assert.IsType<NotSupportedException>(Assert.Throws<DbUpdateException>(() => bank.SaveChanges()).InnerException);
        bank.Database.ExecuteSqlRaw("CREATE TRIGGER own AFTER UPDATE ON Accounts BEGIN UPDATE Accounts SET Version = random(); END");
        bank.SaveChanges();
        Assert.Single(bank.Accounts);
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
