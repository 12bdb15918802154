using System.Security.Claims;
using Microsoft.AspNetCore.Identity;
using Microsoft.EntityFrameworkCore;

var builder = WebApplication.CreateBuilder(args);

// With UseSqlite in this line, the application runs on a file.
builder.Services.AddDbContext<Shop>(options => options.UseClusterSqlite(builder.Configuration.GetConnectionString("Shop")));
builder.Services.AddIdentityApiEndpoints<IdentityUser>().AddEntityFrameworkStores<Shop>();
builder.Services.AddAuthorization();

var app = builder.Build();
using (var scope = app.Services.CreateScope())
    await scope.ServiceProvider.GetRequiredService<Shop>().Database.EnsureCreatedAsync();

app.MapIdentityApi<IdentityUser>();
var orders = app.MapGroup("/orders").RequireAuthorization();
orders.MapPost("/", async (Item[] items, ClaimsPrincipal user, Shop shop) =>
{
    var order = new Order { UserId = user.FindFirstValue(ClaimTypes.NameIdentifier)! };
    order.Lines.AddRange(items.Select(item => new Line { Product = item.Product, Price = item.Price }));
    shop.Orders.Add(order);
    await shop.SaveChangesAsync();
    return order.Id;
});
orders.MapGet("/{id}", async (long id, ClaimsPrincipal user, Shop shop) =>
{
    string? userId = user.FindFirstValue(ClaimTypes.NameIdentifier);
    var found = await shop.Orders.Where(order => order.Id == id && order.UserId == userId)
        .Select(order => new { order.Id, Total = order.Lines.Sum(line => line.Price) }).SingleOrDefaultAsync();
    return found is null ? Results.NotFound() : Results.Ok(found);
});
app.Run();

internal sealed record Item(string Product, decimal Price);
