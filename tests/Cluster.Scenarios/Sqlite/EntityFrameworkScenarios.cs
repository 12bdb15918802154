using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;
using Cluster.Sqlite.Client.Tests;
using Microsoft.EntityFrameworkCore;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Sqlite;

[Trait("Tier", "3")]
public sealed class EntityFrameworkScenarios(ITestOutputHelper output) : IDisposable
{
    private static readonly int Kills = Scale.Long ? 30 : 2;

    private readonly ThreeNodes _cluster = new("cluster.shards=1", "cluster.balance-leaders-after=0");
    private readonly ConcurrentDictionary<string, string> _orders = [];
    private readonly List<string> _users = [];
    private ShopInstance[] _shops = [];
    private int _products;
    private int _errors;

    [Fact]
    public Task A_migration_whose_writer_is_killed_in_a_table_rebuild_is_applied_once() => RunAsync(async () =>
    {
        using var db = Library.At(ConnectionString(0), inRebuild: KillWriter);
        await db.Database.MigrateAsync();
        Assert.Equal(2, _cluster.Living.Count());
        db.AssertMigratedOnce();
    });

    [Fact]
    public Task Three_instances_with_Identity_lose_and_double_no_row_when_writers_are_killed() => RunAsync(async () =>
    {
        _shops = [.. _cluster.All.Select((node, i) => new ShopInstance(node, ConnectionString(i)))];
        await Task.WhenAll(_shops.Select(shop => shop.StartAsync()));
        await ChangeUserAsync();
        for (int kill = 0; kill < Kills; kill++)
        {
            await KillUnderLoadAsync(withShop: kill % 3 == 1);
            await ChangeUserAsync();
        }

        using var db = Library.At(ConnectionString(0));
        string[] Query(string sql) => [.. db.Database.SqlQueryRaw<string>(sql)];
        Assert.Empty(_orders.Select(order => $"{order.Key} {order.Value}").Except(Query("SELECT Product || ' ' || OrderId FROM Line")));
        Assert.Empty(Query("SELECT Product FROM Line GROUP BY Product HAVING count(*) <> 2"));
        Assert.Empty(Query("SELECT Id FROM Orders o WHERE (SELECT count(*) FROM Line WHERE OrderId = o.Id) <> 2"));
        Assert.Equal(_users.Order(), Query("SELECT Email FROM AspNetUsers").Order());
        Assert.Equal(["ok"], Query("PRAGMA integrity_check"));
        output.WriteLine(
            $"{Kills} kills: {_users.Count} users and {_orders.Count} orders acknowledged, " +
            $"{Query("SELECT count(*) FROM Orders")[0]} orders stored, {_errors} replies of 500");
    });

    public void Dispose()
    {
        foreach (var shop in _shops) shop.Dispose();
        _cluster.Dispose();
    }

    private string ConnectionString(int first) => "Database=app;Default Timeout=90;Nodes="
        + string.Join(',', Enumerable.Range(first, 3).Select(i => $"127.0.0.1:{_cluster.All[i % 3].HttpPort}"));

    private async Task RunAsync(Func<Task> scenario)
    {
        try
        {
            await _cluster.StartAsync();
            await _cluster.IsWholeAsync();
            await scenario();
        }
        catch
        {
            output.WriteLine(string.Join("\n\n", _shops.Select(shop => shop.Log.Tail()).Append(_cluster.Logs())));
            throw;
        }
    }

    private void KillWriter() => Task.Run(async () => await (await WriterAsync()).KillAsync()).Wait();

    private async Task<Member> WriterAsync()
    {
        FoundWriter? writer = null;
        await Poll.UntilAsync("a node writes", async () => (writer = await SqliteApi.FindWriterAsync(_cluster.All)) is null ? "no" : null);
        return writer!.Node;
    }

    /// <summary>Registers at one instance, and logs in at all of them at once.</summary>
    private async Task ChangeUserAsync()
    {
        _users.Add($"user{_users.Count}@example.org");
        await _shops[_users.Count % 3].RegisterAsync(_users[^1]);
        await Task.WhenAll(_shops.Select(shop => shop.LogInAsync(_users[^1])));
    }

    private async Task KillUnderLoadAsync(bool withShop)
    {
        using var stop = new CancellationTokenSource();
        Task[] customers = [.. Enumerable.Range(0, 3).Select(i => OrderAsync(_shops[i], _shops[(i + 1) % 3], stop.Token))];
        Task ProgressAsync(int from) =>
            Poll.UntilAsync("more orders are acknowledged", () => _orders.Count >= from + 15 || customers.Any(task => task.IsFaulted));

        Member writer;
        ShopInstance? shop;
        try
        {
            await ProgressAsync(_orders.Count);
            writer = await WriterAsync();
            shop = withShop ? _shops[Array.IndexOf(_cluster.All, writer)] : null;
            await Task.WhenAll(writer.KillAsync(), shop?.KillAsync() ?? Task.CompletedTask);
            await ProgressAsync(_orders.Count);
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(customers);
        }

        await Task.WhenAll(writer.StartAsync(), shop?.StartAsync() ?? Task.CompletedTask);
        await _cluster.IsWholeAsync();
    }

    /// <summary>Sends each order once, and looks at it through another instance. A 404 there fails the test.</summary>
    private async Task OrderAsync(ShopInstance shop, ShopInstance other, CancellationToken stop)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!stop.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            string product = $"product-{Interlocked.Increment(ref _products)}";
            try
            {
                _orders[product] = await shop.OrderAsync(product);
                Assert.Contains("\"total\":0.3}", await other.ShowAsync(_orders[product]));
            }
            catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.InternalServerError && !_orders.ContainsKey(product))
            {
                Interlocked.Increment(ref _errors);
            }
            catch (Exception e) when (e is HttpRequestException { StatusCode: null } or IOException or SocketException)
            {
                // That instance was killed.
            }
        }
    }
}
