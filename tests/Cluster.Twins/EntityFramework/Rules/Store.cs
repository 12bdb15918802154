using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Twins.EntityFramework.Rules;

/// <summary>One model for PostgreSQL and for the cluster.</summary>
internal sealed class Store(DbContextOptions options) : DbContext(options)
{
    public DbSet<Seller> Sellers => Set<Seller>();

    public DbSet<Sale> Sales => Set<Sale>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.UseRulesOf(DatabaseServer.PostgreSql).HasDefaultSchema("store");
        modelBuilder.Entity<Sale>().OwnsOne(sale => sale.Delivery, delivery => delivery.ToJson());
        modelBuilder.Entity<Sale>().Property(sale => sale.Code).HasMaxLength(12).IsFixedLength();
        modelBuilder.Entity<Sale>().Property<int>("Twice").HasComputedColumnSql("\"Count\" * 2", stored: true);
        modelBuilder.Entity<Sale>().Property(sale => sale.Stage).HasConversion<string>();
    }
}

[Index(nameof(Name), IsUnique = true)]
internal sealed class Seller
{
    public int Id { get; set; }

    [MaxLength(10)]
    public required string Name { get; set; }

    public List<Sale> Sales { get; } = [];
}

internal enum Stage
{
    Open,
    Paid,
    Closed,
}

internal sealed class Sale
{
    public int Id { get; set; }

    public int SellerId { get; set; }

    public Seller Seller { get; set; } = null!;

    [MaxLength(10)]
    public required string Title { get; set; }

    public string? Note { get; set; }

    public required string Code { get; set; }

    [Precision(7, 2)]
    public decimal Price { get; set; }

    public decimal? Rate { get; set; }

    public int Count { get; set; }

    public double Weight { get; set; }

    public Stage Stage { get; set; }

    public Guid Token { get; set; }

    public DateTime At { get; set; }

    [Precision(3)]
    public DateTimeOffset Due { get; set; }

    public DateOnly Day { get; set; }

    public TimeSpan Term { get; set; }

    public List<string> Tags { get; set; } = [];

    public required Delivery Delivery { get; set; }

    [Timestamp]
    public uint Version { get; set; }
}

internal sealed class Delivery
{
    public DateTime At { get; set; }

    public decimal Fee { get; set; }

    public Guid Parcel { get; set; }
}
