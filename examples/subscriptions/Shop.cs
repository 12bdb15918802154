using Microsoft.EntityFrameworkCore;

namespace Subscriptions;

internal sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();
}

internal sealed class Order
{
    public int Id { get; set; }

    public required string Customer { get; set; }

    public long Cents { get; set; }
}

/// <summary>A document with the orders of one customer.</summary>
internal sealed record CustomerView(string Id, List<int> Orders);
