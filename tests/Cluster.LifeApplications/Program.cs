using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Cluster.Client;
using Cluster.LifeApplications;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

// Cluster.LifeApplications KIND INSTANCE LANES HOSTS AUTHORITY, with the password of the user `shop` in SHOP_PASSWORD.
// Each lane writes one entry after the other. With 0 lanes, the application only answers requests. It ends with its input.
if (args is not [var kind, var instance, var laneCount, var hosts, var authority])
    throw new ArgumentException("usage: KIND INSTANCE LANES HOSTS AUTHORITY");
int lanes = int.Parse(laneCount, CultureInfo.InvariantCulture);
string password = Environment.GetEnvironmentVariable("SHOP_PASSWORD") ?? throw new ArgumentException("SHOP_PASSWORD is not set");
var access = new Access(hosts.Split(','), "shop", password, authority);
var builder = Host.CreateEmptyApplicationBuilder(null);
builder.Configuration["ConnectionStrings:store"] = access.ConnectionString;
var store = builder.AddClusterClient("store");
if (kind == "views") ViewShop.AddTo(store, subscribes: lanes > 0);
if (kind == "journal")
{
    builder.Services.AddAkka("shop", (akka, services) => akka
        .WithReplicatedPersistence(services.GetRequiredService<ClusterClient>())
        .AddHocon("akka { loglevel = off, stdout-loglevel = off }", HoconAddMode.Prepend));
}

var host = builder.Build();
await host.StartAsync();
var client = host.Services.GetRequiredService<ClusterClient>();
IShop shop = kind switch
{
    "redis" when instance.StartsWith("redis-default", StringComparison.Ordinal) =>
        new RedisShop(() => RedisShop.ConnectByDefaultAsync(access)),
    "redis" => new RedisShop(() => client.ConnectRedisAsync()),
    "plain" => new PlainShop(access),
    "sql" => new SqlShop(client),
    "documents" => new DocumentShop(client),
    "views" => new ViewShop(host.Services),
    "journal" => new JournalShop(host.Services.GetRequiredService<ActorSystem>()),
    _ => throw new ArgumentException($"unknown application: {kind}"),
};

var clerk = new Clerk(shop, instance);
var inputEnded = Task.Factory.StartNew(clerk.ServeRequests, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
var working = lanes == 0 ? inputEnded : clerk.WorkAsync(lanes);
await await Task.WhenAny(inputEnded, working);
