using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Identity.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

internal sealed class Shop(DbContextOptions<Shop> options) : IdentityDbContext(options)
{
    public DbSet<Order> Orders => Set<Order>();
}

internal sealed class Order
{
    public long Id { get; set; }

    public required string UserId { get; set; }

    public IdentityUser? User { get; set; }

    public List<Line> Lines { get; } = [];
}

internal sealed class Line
{
    public long Id { get; set; }

    public long OrderId { get; set; }

    public required string Product { get; set; }

    public decimal Price { get; set; }
}
