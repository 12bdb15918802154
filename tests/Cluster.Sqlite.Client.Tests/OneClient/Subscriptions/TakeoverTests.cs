using System.Diagnostics;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;
using Example = global::Subscriptions;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>The subscriptions of examples/subscriptions, with a process as the first instance.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class TakeoverTests(TestNode node) : IClassFixture<TestNode>
{
    private int _orders;

    private string Connection => $"Hosts={node.Host};Timeout=90";

    internal static void Subscribe(string connection)
    {
        using var service = new Service(connection, (client, _) => Add(client));
        service.StartAsync().GetAwaiter().GetResult();
        Console.In.ReadToEnd();
    }

    [Fact]
    public async Task Each_order_counts_once_while_the_running_instance_hangs_wakes_up_and_is_killed()
    {
        await using var client = new ClusterClient(Connection);
        await using var shop = new Example.Shop(new DbContextOptionsBuilder<Example.Shop>().UseClusterSqlite(client, "orders").Options);
        await shop.Database.EnsureCreatedAsync();
        using var child = Process.Start(new ProcessStartInfo(
            "dotnet", [typeof(Program).Assembly.Location, nameof(Subscribe), Connection]) { RedirectStandardInput = true })!;
        try
        {
            await using var observer = await Subscriber.StartAsync(Connection, _ => { });
            await OrderAsync(shop);
            await CountsAsync(observer);
            await using (var second = await Subscriber.StartAsync(Connection, Add))
            {
                // The child wakes up with these orders in its socket, after the other instance has applied them.
                await OrderAsync(shop);
                await SignalAsync(child, "STOP");
                await OrderAsync(shop);
                await CountsAsync(second);
                await SignalAsync(child, "CONT");
                await OrderAsync(shop);
                await CountsAsync(second);
            }

            await OrderAsync(shop);
            await CountsAsync(observer);
            await OrderAsync(shop);
        }
        finally
        {
            child.Kill();
        }

        await using var last = await Subscriber.StartAsync(Connection, Add);
        await OrderAsync(shop);
        await shop.Orders.Where(order => order.Id <= 3).ExecuteDeleteAsync();
        _orders -= 3;
        await CountsAsync(last);
    }

    private static void Add(ClusterClientBuilder client) => Example.Views.AddViews(client.AddDbContext<Example.Shop>("orders"));

    private static async Task SignalAsync(Process process, string signal)
    {
        using var kill = Process.Start("sh", ["-c", $"kill -{signal} {process.Id}"]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    private async Task OrderAsync(Example.Shop shop)
    {
        for (int order = 0; order < 10; order++, _orders++)
        {
            shop.Add(new Example.Order { Customer = "ada", Cents = 1 });
            await shop.SaveChangesAsync();
        }
    }

    private Task CountsAsync(Subscriber instance) => instance.ReachesAsync((_orders, _orders, _orders), async () =>
    {
        var view = await instance.Client.GetDocuments("views").Collection<Example.CustomerView>().GetAsync("ada");
        var cents = await (await instance.Client.GetOwnRedisAsync()).GetDatabase().HashGetAsync("{sales}", "ada");
        return (view?.Orders.Count ?? 0, view?.Orders.Distinct().Count() ?? 0, (int)cents);
    });
}
