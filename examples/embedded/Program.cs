using Cluster.Hosting;
using StackExchange.Redis;
using ClusterNode = Cluster.Hosting.ClusterNode; // StackExchange.Redis has one too

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddCluster(options =>
{
    options.DataDirectory = "data/embedded";
    builder.Configuration.Bind("Cluster", options);
});
builder.Services.AddSingleton<IConnectionMultiplexer>(services =>
    ConnectionMultiplexer.Connect(services.GetRequiredService<ClusterNode>().Endpoint));

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapPost("/visits/{page}", (string page, IConnectionMultiplexer redis) =>
    redis.GetDatabase().StringIncrementAsync($"visits:{page}"));
app.Run();
