using Cluster.Buckets;
using Microsoft.EntityFrameworkCore;
using StackExchange.Redis;
using Subscriptions;
using Order = Subscriptions.Order;

var builder = WebApplication.CreateBuilder(args);
builder.AddClusterClient("store").AddRedis().AddDbContext<Shop>("orders").AddDocuments("views").AddViews();
var app = builder.Build();

await using (var scope = app.Services.CreateAsyncScope())
    await scope.ServiceProvider.GetRequiredService<Shop>().Database.EnsureCreatedAsync();

app.MapHealthChecks("/health");
app.MapPost("/orders/{customer}/{cents}", (string customer, long cents, Shop shop) =>
{
    shop.Add(new Order { Customer = customer, Cents = cents });
    return shop.SaveChangesAsync();
});
app.MapDelete("/orders/{id}", (int id, Shop shop) => shop.Orders.Where(order => order.Id == id).ExecuteDeleteAsync());
app.MapGet("/customers/{name}", async (string name, DocumentStore views, IConnectionMultiplexer redis) => new
{
    (await views.Collection<CustomerView>().GetAsync(name))?.Orders,
    Cents = (long)await redis.GetDatabase().HashGetAsync("{sales}", name),
});
app.Run();
