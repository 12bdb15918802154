using Akka.Actor;
using Akka.Hosting;
using Cluster.Buckets;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;
using OpenTelemetry;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Service;
using StackExchange.Redis;

var builder = WebApplication.CreateBuilder(args);
builder.AddClusterClient("store").AddRedis().AddDbContext<Shop>("shop").AddDocuments("shop");
builder.Services.AddAkka("shop", (akka, services) => akka
    .WithReplicatedPersistence(services.GetRequiredService<ClusterClient>())
    .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory()));
builder.Services.AddOpenTelemetry().UseOtlpExporter()
    .ConfigureResource(resource => resource.AddService("shop"))
    .WithTracing(tracing => tracing.AddAspNetCoreInstrumentation().AddSource("Cluster.Client"))
    .WithMetrics(metrics => metrics.AddMeter("Cluster.Client"));
var app = builder.Build();

await using (var scope = app.Services.CreateAsyncScope())
    await scope.ServiceProvider.GetRequiredService<Shop>().Database.EnsureCreatedAsync();

app.MapHealthChecks("/health");

// No transaction spans the four kinds of data. Each step may run twice, so the caller repeats a request that gets 503.
app.MapPut("/orders/{id}", async (string id, IConnectionMultiplexer redis, Shop shop, DocumentStore documents, ActorSystem actors) =>
{
    try
    {
        await redis.GetDatabase().SetAddAsync("open-orders", id);
        await shop.PlaceAsync(id);
        await documents.Collection<Invoice>().UpsertAsync(new Invoice { Id = id });
        await Deliveries.AskAsync(actors, id, new Ship());
        return Results.NoContent();
    }
    catch (Exception error) when (ClusterErrors.OutcomeOf(error) is { } outcome)
    {
        return Results.Problem(title: $"{outcome}", detail: error.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
    }
});

app.MapGet("/orders/{id}", async (string id, IConnectionMultiplexer redis, Shop shop, DocumentStore documents, ActorSystem actors) => new
{
    IsOpen = await redis.GetDatabase().SetContainsAsync("open-orders", id),
    IsPlaced = await shop.Orders.AnyAsync(order => order.Id == id),
    IsInvoiced = await documents.Collection<Invoice>().GetAsync(id) is not null,
    IsShipped = await Deliveries.AskAsync(actors, id, new IsShipped()),
});
app.Run();
