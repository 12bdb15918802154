using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Twins.EntityFramework;

/// <summary>A request's context, and a way to act as the other instance meanwhile.</summary>
internal sealed record Request(Shop Shop, Func<Shop> OpenOther);

internal sealed record ShopAction(string Name, Func<Request, Task<object?>> CallAsync)
{
    /// <summary>The value or the kind of the error.</summary>
    public async Task<string> OutcomeAsync(Request request)
    {
        try
        {
            object? value = await CallAsync(request);
            return value is IEnumerable<object> items ? string.Join(" | ", items) : $"{value}";
        }
        catch (Exception error) when (error is DbUpdateException or SqliteException or OperationCanceledException)
        {
            request.Shop.ChangeTracker.Clear();
            string kind = error is DbUpdateException ? error.GetType().Name : "";
            return error.GetBaseException() is SqliteException cause
                ? $"{kind} {cause.SqliteExtendedErrorCode} {cause.Message}"
                : error is OperationCanceledException ? "cancelled" : kind;
        }
    }
}

/// <summary>Random actions on a few customers. Their values are chosen beforehand, so each does the same on any database.</summary>
internal sealed class Actions(Random random)
{
    public const int Customers = 8;

    private static readonly string?[] Names = [null, "", "ada", "Ada", "Istanbul", "ılık", "o'hara", "😀"];

    /// <summary>Its work does not depend on the number of other customers.</summary>
    public ShopAction Bounded() => random.Pick<Func<ShopAction>>(Write, Write, Read, Read, InTransaction, Conflict, Cancelled)();

    public ShopAction Report()
    {
        var (skip, name) = (random.Next(4), random.Pick(Names) ?? "a");
        return Pick(
            ("a page with ties", async r => await r.Shop.Customers.OrderBy(c => c.Name).Skip(skip).Take(3)
                .Include(c => c.Orders).AsNoTracking().ToListAsync()),
            ("a split page", async r => await r.Shop.Customers.OrderByDescending(c => c.Balance).ThenBy(c => c.Id).Skip(skip).Take(3)
                .Include(c => c.Orders).ThenInclude(o => o.Lines).AsSplitQuery().AsNoTracking().ToListAsync()),
            ("sums by group", async r => await r.Shop.Lines.GroupBy(l => l.Count).OrderBy(g => g.Key)
                .Select(g => new { g.Key, Sum = g.Sum(l => l.Price * l.Count), Most = g.Max(l => l.Price) }).ToListAsync()),
            ($"a search for {name}", async r => await r.Shop.Customers.Where(c => c.Name!.ToUpper().Contains(name.ToUpperInvariant())
                || EF.Functions.Like(c.Name, name + "%")).Select(c => c.Mail).Order().ToListAsync()),
            ("local dates", async r => await r.Shop.Database
                .SqlQuery<string>($"SELECT datetime(Placed, 'localtime') AS Value FROM Orders ORDER BY Id").ToListAsync()));
    }

    public ShopAction AddCustomer()
    {
        var (mail, name, orders) = ($"{random.Next(40)}@example.org", random.Pick(Names), random.Next(3));
        var order = NewOrder();
        return new($"add {mail} with {orders} orders", async r =>
        {
            var customer = r.Shop.Add(new Customer { Mail = mail, Name = name, Balance = 0.1m * orders }).Entity;
            customer.Orders.AddRange(Enumerable.Range(0, orders).Select(_ => order()));
            return $"{await r.Shop.SaveChangesAsync()} {customer}";
        });
    }

    private static IQueryable<Customer> Whole(Shop shop, int id) =>
        shop.Customers.Where(c => c.Id == id).Include(c => c.Orders).ThenInclude(o => o.Lines);

    private ShopAction Write()
    {
        var (id, amount, order) = (Id(), random.Next(-3, 9) * 0.35m, NewOrder());
        return random.OneIn(4) ? AddCustomer() : Pick(
            ($"order for {id}", r => Task.FromResult<object?>(Save(r.Shop, order(), id))),
            ($"pay {amount} to {id}", async r => await ChangeAsync(r.Shop, c => c.Balance += amount)),
            ($"rename {id}", async r => await ChangeAsync(r.Shop, c => c.Mail = $"{id * 3}@example.org")),
            ($"drop an order of {id}", async r => await ChangeAsync(r.Shop, c => c.Orders.Remove(c.Orders.MinBy(o => o.Id)!))),
            ($"ExecuteUpdate of {id}", async r => await r.Shop.Customers.Where(c => c.Id == id)
                .ExecuteUpdateAsync(set => set.SetProperty(c => c.Balance, c => c.Balance + amount).SetProperty(c => c.Version, 7))),
            ($"ExecuteDelete of order {id}", async r => await r.Shop.Orders.Where(o => o.Id == id).ExecuteDeleteAsync()),
            ($"REPLACE of {id}", async r => await r.Shop.Database.ExecuteSqlAsync(
                $"REPLACE INTO Customers(Id, Mail, Balance, Version) VALUES({id}, {id + "@example.com"}, {amount}, 0)")));

        async Task<int> ChangeAsync(Shop shop, Action<Customer> change)
        {
            if (await Whole(shop, id).SingleOrDefaultAsync() is not { } customer) return 0;
            change(customer);
            customer.Version++;
            return await shop.SaveChangesAsync();
        }

        static int Save(Shop shop, Order order, int customer)
        {
            order.CustomerId = customer;
            shop.Add(order);
            shop.SaveChanges();
            return order.Id;
        }
    }

    private ShopAction Read()
    {
        int id = Id();
        return Pick(
            ($"find {id}", async r => await r.Shop.Customers.FindAsync(id)),
            ($"load {id}", async r => await Whole(r.Shop, id).AsNoTracking().ToListAsync()),
            ($"load {id} by a split query", r => Task.FromResult<object?>(Whole(r.Shop, id).AsSplitQuery().AsNoTracking().ToList())),
            ($"count the lines of {id} under a reader", CountLinesAsync));

        async Task<object?> CountLinesAsync(Request request)
        {
            List<object> counts = [];
            await foreach (int order in request.Shop.Orders.Where(o => o.CustomerId == id).Select(o => o.Id).AsAsyncEnumerable())
                counts.Add(await request.Shop.Lines.CountAsync(l => l.OrderId == order));
            return counts;
        }
    }

    private ShopAction InTransaction()
    {
        var (first, second, look) = (Write(), Write(), Read());
        var (undoesSecond, commits) = (random.OneIn(3), !random.OneIn(3));
        string name = $"begin; {first.Name}; {second.Name}{(undoesSecond ? ", undone" : "")}; the other: {look.Name}";
        return new($"{name}; {(commits ? "commit" : "roll back")}", async r =>
        {
            await using var transaction = await r.Shop.Database.BeginTransactionAsync();
            List<object> seen = [await first.OutcomeAsync(r)];
            await transaction.CreateSavepointAsync("second");
            seen.Add(await second.OutcomeAsync(r));
            if (undoesSecond) await transaction.RollbackToSavepointAsync("second");
            await using (var other = r.OpenOther()) seen.Add(await look.OutcomeAsync(r with { Shop = other }));
            if (commits) await transaction.CommitAsync();
            r.Shop.ChangeTracker.Clear();
            return seen;
        });
    }

    private ShopAction Conflict()
    {
        var (id, between) = (Id(), Write());
        return new($"load {id}; the other: {between.Name}; save", async r =>
        {
            if (await r.Shop.Customers.FindAsync(id) is not { } customer) return null;
            await using var other = r.OpenOther();
            string seen = await between.OutcomeAsync(r with { Shop = other });
            customer.Version++;
            return $"{seen} {await r.Shop.SaveChangesAsync()}";
        });
    }

    private ShopAction Cancelled()
    {
        int id = Id();
        var cancelled = new CancellationToken(canceled: true);
        return Pick(
            ($"a cancelled load of {id}", async r => await Whole(r.Shop, id).ToListAsync(cancelled)),
            ("a cancelled save", async r => await r.Shop.Add(new Audit()).Context.SaveChangesAsync(cancelled)),
            ($"a load of {id} that is cancelled at its first row", CancelAtFirstRowAsync));

        async Task<object?> CancelAtFirstRowAsync(Request request)
        {
            using var source = new CancellationTokenSource();
            var orders = request.Shop.Orders.Where(o => o.CustomerId == id).AsNoTracking().AsAsyncEnumerable();
            await foreach (var order in orders.WithCancellation(source.Token)) await source.CancelAsync();
            return "no rows";
        }
    }

    private Func<Order> NewOrder()
    {
        var (lines, day) = (random.Next(4), random.Next(1, 28));
        return () =>
        {
            var order = new Order { Placed = new(2026, 1 + (day % 12), day, 2, 30, 0), Delivery = (DayOfWeek)(day % 7) };
            order.Lines.AddRange(Enumerable.Range(1, lines).Select(count => new Line { Count = count, Price = 0.1m * day }));
            return order;
        };
    }

    private int Id() => random.Next(1, Customers + 1);

    private ShopAction Pick(params (string Name, Func<Request, Task<object?>> Call)[] choices)
    {
        var (name, call) = random.Pick(choices);
        return new(name, call);
    }
}
