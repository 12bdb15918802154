using Cluster.Twins.Costs;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Twins.EntityFramework;

/// <summary>The actions on a few customers, among more and more others.</summary>
internal static class EntityFrameworkCosts
{
    private const int Customers = 500;
    private const int Calls = 40;

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        var actions = new Actions(random);
        using var meter = new Meter(run);
        var small = await FillAsync(meter.Servers, $"{run.Name}-small", Customers);
        var large = await FillAsync(meter.Servers, $"{run.Name}-large", Meter.Factor * Customers);
        var scan = new ShopAction("a scan of a table", async r => await r.Shop.Customers.CountAsync(c => c.Name!.EndsWith("missing")));
        await meter.ProveAsync(scan.Name, () => RequestAsync(large, 0, scan));
        for (int call = 0; call < Calls; call++)
        {
            var (action, instance) = (actions.Bounded(), random.Next(2));
            await meter.CompareAsync(action.Name, small, large, application => RequestAsync(application, instance, action));
        }

        small.Delete();
        large.Delete();
    }

    private static async Task RequestAsync(Application application, int instance, ShopAction action)
    {
        await using var shop = application.Open(instance);
        await action.OutcomeAsync(new(shop, () => application.Open(1 - instance)));
    }

    private static async Task<Application> FillAsync(Servers servers, string database, int customers)
    {
        var application = Application.OnCluster(servers, database, ";Local Reads=false");
        await using var shop = application.Open(0);
        await shop.Database.ExecuteSqlAsync($"""
            WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {customers})
            INSERT INTO Customers(Id, Mail, Name, Balance, Version) SELECT i, i || '@example.net', printf('%.800c', 'n'), '0.0', 0 FROM n;
            INSERT INTO Orders(CustomerId, Placed, Delivery) SELECT Id, '2026-01-01 00:00:00', column1 FROM Customers, (VALUES (1), (2));
            INSERT INTO Lines(OrderId, Count, Price) SELECT Id, 1, '1.5' FROM Orders
            """);
        return application;
    }
}
