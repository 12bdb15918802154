using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Twins.EntityFramework;

internal class Shop(DbContextOptions options) : DbContext(options)
{
    public DbSet<Customer> Customers => Set<Customer>();

    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Line> Lines => Set<Line>();

    public DbSet<Audit> Audits => Set<Audit>();
}

/// <summary>The next version of the application, whose customers have another column.</summary>
internal sealed class NewShop(DbContextOptions<NewShop> options) : Shop(options)
{
    public const string Migration = "ALTER TABLE Customers ADD COLUMN Level INTEGER NOT NULL DEFAULT 2";

    protected override void OnModelCreating(ModelBuilder model) => model.Entity<Customer>().Property<int>("Level").HasDefaultValue(2);
}

[Index(nameof(Mail), IsUnique = true)]
internal sealed class Customer
{
    public int Id { get; set; }

    public string Mail { get; set; } = "";

    public string? Name { get; set; }

    public decimal Balance { get; set; }

    [ConcurrencyCheck]
    public int Version { get; set; }

    public List<Order> Orders { get; } = [];

    public override string ToString() => $"{Id} {Mail} {Name} {Balance} {Version} [{string.Join("; ", Orders.OrderBy(order => order.Id))}]";
}

internal sealed class Order
{
    public int Id { get; set; }

    public int CustomerId { get; set; }

    public DateTime Placed { get; set; }

    public DayOfWeek Delivery { get; set; }

    public List<Line> Lines { get; } = [];

    public override string ToString() => $"{Id} {CustomerId} {Placed:O} {Delivery} ({string.Join(", ", Lines.OrderBy(line => line.Id))})";
}

internal sealed class Line
{
    public int Id { get; set; }

    public int OrderId { get; set; }

    public int Count { get; set; }

    public decimal Price { get; set; }

    public override string ToString() => $"{Id} {Count} {Price}";
}

internal sealed class Audit
{
    public int Id { get; set; }

    public int Subject { get; set; }

    public override string ToString() => $"{Id} {Subject}";
}
