using Microsoft.EntityFrameworkCore;

namespace Service;

internal sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();

    public async Task PlaceAsync(string id)
    {
        await using var transaction = await Database.BeginTransactionAsync();
        if (await Orders.AnyAsync(order => order.Id == id)) return;
        Add(new Order { Id = id, Number = await Orders.CountAsync() + 1 });
        await SaveChangesAsync();
        await transaction.CommitAsync();
    }
}

internal sealed class Order
{
    public required string Id { get; init; }

    public int Number { get; init; }
}

/// <summary>A document.</summary>
internal sealed class Invoice
{
    public required string Id { get; init; }

    public List<string> Lines { get; init; } = [];
}
