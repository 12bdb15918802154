using Cluster.Buckets;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using StackExchange.Redis;
using Subscriptions;
using Order = Subscriptions.Order;

namespace Cluster.LifeApplications;

/// <summary>
/// The subscriptions of examples/subscriptions. Each order has a customer of its own and one cent, so <c>view</c> and <c>cache</c> list an
/// order as often as its insert was applied.
/// </summary>
internal sealed class ViewShop(IServiceProvider services) : IShop
{
    public TimeSpan Pace => TimeSpan.FromMilliseconds(1500);

    public static void AddTo(ClusterClientBuilder client, bool subscribes)
    {
        client.AddRedis().AddDbContext<Shop>("orders").AddDocuments("views");
        if (subscribes) client.AddViews();
    }

    public Task OpenAsync() => WithShopAsync(shop => shop.Database.EnsureCreatedAsync());

    public Task OrderAsync(int lane, string order) => WithShopAsync(shop =>
    {
        shop.Add(new Order { Customer = order, Cents = 1 });
        return shop.SaveChangesAsync();
    });

    public Outcome OutcomeOf(Exception failure) => SqlShop.OutcomeOfSave(failure);

    public async Task<IEnumerable<string>> AnswerAsync(string request)
    {
        switch (request)
        {
            case "view":
                var views = await services.GetRequiredService<DocumentStore>().Collection<CustomerView>().ToListAsync();
                return views.SelectMany(view => view.Orders.Select(_ => view.Id));
            case "cache":
                var sales = await services.GetRequiredService<IConnectionMultiplexer>().GetDatabase().HashGetAllAsync("{sales}");
                return sales.SelectMany(sale => Enumerable.Repeat($"{sale.Name}", (int)sale.Value));
            case "troubles":
                var health = await services.GetRequiredService<HealthCheckService>()
                    .CheckHealthAsync(check => check.Name.Contains(":subscription:", StringComparison.Ordinal));
                return health.Entries.Where(check => check.Value.Status != HealthStatus.Healthy)
                    .Select(check => $"{check.Key}: {check.Value.Description?.ReplaceLineEndings(" ")}");
            default:
                return await WithShopAsync(shop => shop.Orders.Select(order => order.Customer).ToListAsync());
        }
    }

    private async Task<T> WithShopAsync<T>(Func<Shop, Task<T>> work)
    {
        await using var scope = services.CreateAsyncScope();
        return await work(scope.ServiceProvider.GetRequiredService<Shop>());
    }
}
