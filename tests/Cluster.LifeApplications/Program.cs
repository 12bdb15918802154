using System.Globalization;
using Cluster.LifeApplications;

// Cluster.LifeApplications KIND INSTANCE LANES HOSTS AUTHORITY, with the password of the user `shop` in SHOP_PASSWORD.
// Each lane writes one entry after the other. With 0 lanes, the application only answers requests. It ends with its input.
if (args is not [var kind, var instance, var laneCount, var hosts, var authority])
    throw new ArgumentException("usage: KIND INSTANCE LANES HOSTS AUTHORITY");
int lanes = int.Parse(laneCount, CultureInfo.InvariantCulture);
string password = Environment.GetEnvironmentVariable("SHOP_PASSWORD") ?? throw new ArgumentException("SHOP_PASSWORD is not set");
var access = new Access(hosts.Split(','), "shop", password, authority);
IShop shop = kind switch
{
    "redis" => new RedisShop(access),
    "plain" => new PlainShop(access),
    "sql" => new SqlShop(access),
    "documents" => new DocumentShop(access),
    "journal" => new JournalShop(access),
    _ => throw new ArgumentException($"unknown application: {kind}"),
};

var clerk = new Clerk(shop, instance);
var inputEnded = Task.Factory.StartNew(clerk.ServeRequests, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
var working = lanes == 0 ? inputEnded : clerk.WorkAsync(lanes);
await await Task.WhenAny(inputEnded, working);
