using Microsoft.EntityFrameworkCore;

namespace Cluster.Bench.Shop;

/// <summary>The three requests of a shop. Each checks its result, so a wrong one ends the benchmark.</summary>
internal sealed class Shop(DbContextOptions options) : DbContext(options)
{
    public const int FirstOrders = 200, LinesPerOrder = 10;

    public DbSet<Order> Orders => Set<Order>();

    public async Task ListAsync()
    {
        var newest = await Orders.AsNoTracking().OrderByDescending(order => order.Id).Take(10).Include(order => order.Lines).ToListAsync();
        if (newest.Count(order => order.Lines.Count == LinesPerOrder) != 10) throw new InvalidDataException("a list lacks orders or lines");
    }

    public async Task FindAsync(int id) => _ = await Orders.FindAsync(id) ?? throw new InvalidDataException($"order {id} is missing");

    public Task SaveAsync(int orders = 1)
    {
        for (int i = 0; i < orders; i++) AddOrder();
        return SaveChangesAsync();
    }

    private void AddOrder()
    {
        var lines = Enumerable.Range(1, LinesPerOrder).Select(i => new Line { Product = $"product {i}", Cents = 100 * i }).ToList();
        Add(new Order { Customer = "ada@example.org", Cents = lines.Sum(line => line.Cents), Lines = lines });
    }

    internal sealed class Order
    {
        public int Id { get; set; }

        public required string Customer { get; set; }

        public int Cents { get; set; }

        public List<Line> Lines { get; init; } = [];
    }

    internal sealed class Line
    {
        public int Id { get; set; }

        public required string Product { get; set; }

        public int Cents { get; set; }
    }
}
