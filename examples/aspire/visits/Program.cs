using StackExchange.Redis;

var builder = WebApplication.CreateBuilder(args);
builder.AddRedisClient("store");

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/", (IConnectionMultiplexer redis) => redis.GetDatabase().StringIncrementAsync("visits"));
app.Run();
