using System.ComponentModel.DataAnnotations;
using System.ComponentModel.DataAnnotations.Schema;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

/// <summary>A model as it is written for a server. Tests add to it.</summary>
internal sealed class Ledger(string connectionString, DatabaseServer? server, Action<ModelBuilder>? change = null) : DbContext
{
    public static readonly DateTime Noon = new(2024, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    public DbSet<Payment> Payments => Set<Payment>();

    private object Variant => (server, change);

    public Ledger With(params Payment[] payments)
    {
        Database.EnsureCreated();
        AddRange(payments);
        SaveChanges();
        ChangeTracker.Clear();
        return this;
    }

    /// <summary>Runs the migration from the other context's model to this one.</summary>
    public void MigrateFrom(Ledger former)
    {
        var model = this.GetService<IDesignTimeModel>().Model;
        var operations = this.GetService<IMigrationsModelDiffer>()
            .GetDifferences(former.GetService<IDesignTimeModel>().Model.GetRelationalModel(), model.GetRelationalModel());
        var commands = this.GetService<IMigrationsSqlGenerator>().Generate(operations, model);
        this.GetService<IMigrationCommandExecutor>()
            .ExecuteNonQuery(commands, this.GetService<Microsoft.EntityFrameworkCore.Storage.IRelationalConnection>());
    }

    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
        optionsBuilder.UseClusterSqlite(connectionString).ReplaceService<IModelCacheKeyFactory, Keys>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        if (server is { } rules) modelBuilder.UseRulesOf(rules);
        modelBuilder.Entity<Payment>().OwnsOne(payment => payment.Receipt, receipt => receipt.ToJson());
        change?.Invoke(modelBuilder);
    }

    private sealed class Keys : IModelCacheKeyFactory
    {
        public object Create(DbContext context, bool designTime) => (((Ledger)context).Variant, designTime);
    }
}

internal sealed class Payment
{
    public int Id { get; set; }

    [MaxLength(8)]
    public string? Payer { get; set; }

    [Column(TypeName = "numeric(6,2)")]
    public decimal Amount { get; set; }

    public DateTime At { get; set; } = Ledger.Noon;

    public DateTimeOffset Due { get; set; } = Ledger.Noon;

    public TimeSpan Term { get; set; }

    public int Count { get; set; }

    public List<decimal> Parts { get; set; } = [];

    public Receipt? Receipt { get; set; }
}

internal sealed class Receipt
{
    public DateTimeOffset At { get; set; }

    public List<DateTimeOffset> Copies { get; set; } = [];

    public TimeSpan Took { get; set; }

    public decimal Fee { get; set; }

    public int Pages { get; set; }

    public double Weight { get; set; }

    public bool IsPaid { get; set; }

    public string? Zip { get; set; }

    public List<int> Marks { get; set; } = [];
}
