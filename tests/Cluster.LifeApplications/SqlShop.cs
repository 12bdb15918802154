using Cluster.Client;
using Cluster.Sqlite.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Cluster.LifeApplications;

/// <summary>EF Core with pooled contexts. Each order is a transaction that reads a count, and writes it with the order.</summary>
internal sealed class SqlShop(ClusterClient client) : IShop
{
    private const int LinesPerOrder = 2, Busy = 5, DiskFull = 13;

    private readonly PooledDbContextFactory<Shop> _contexts =
        new(new DbContextOptionsBuilder<Shop>().UseClusterSqlite(client, "shop").Options);

    /// <summary>All lanes of all instances share one write lock, which must have time to spare on a busy machine.</summary>
    public TimeSpan Pace => TimeSpan.FromMilliseconds(1500);

    public async Task OpenAsync()
    {
        await using var db = await _contexts.CreateDbContextAsync();
        await db.Database.EnsureCreatedAsync();
    }

    public async Task OrderAsync(int lane, string order)
    {
        await using var db = await _contexts.CreateDbContextAsync();
        await using var transaction = await db.Database.BeginTransactionAsync();
        var total = await db.Set<Total>().SingleAsync();
        total.Orders++;
        db.Add(new Order { Entry = order, Lines = [.. Enumerable.Range(0, LinesPerOrder).Select(_ => new Line())] });
        await db.SaveChangesAsync();
        await transaction.CommitAsync();
    }

    public Outcome OutcomeOf(Exception failure) => OutcomeOfSave(failure);

    public static Outcome OutcomeOfSave(Exception failure) => failure switch
    {
        ClusterSqliteException error when error.IsOutcomeUnknown || error.IsTransient || error.SqliteErrorCode is Busy or DiskFull =>
            IShop.Verdict(failure),
        not ClusterSqliteException and { InnerException: { } cause } => OutcomeOfSave(cause),
        _ => Outcome.Wrong,
    };

    public async Task<IEnumerable<string>> AnswerAsync(string request)
    {
        await using var db = await _contexts.CreateDbContextAsync();
        var orders = await db.Set<Order>()
            .Select(order => new { order.Entry, Lines = order.Lines.Count, Total = db.Set<Total>().Sum(total => total.Orders) })
            .ToListAsync();
        if (orders.Find(order => order.Lines != LinesPerOrder || order.Total != orders.Count) is { } wrong)
            throw new InvalidDataException($"among {orders.Count} orders is {wrong}");
        return orders.Select(order => order.Entry);
    }

    internal sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Order>();
            modelBuilder.Entity<Total>().HasData(new Total { Id = 1 });
        }
    }

    internal sealed class Order
    {
        public int Id { get; set; }

        public string Entry { get; set; } = "";

        public List<Line> Lines { get; set; } = [];
    }

    internal sealed class Line
    {
        public int Id { get; set; }
    }

    internal sealed class Total
    {
        public int Id { get; set; }

        public int Orders { get; set; }
    }
}
