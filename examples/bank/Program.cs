using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence.Replicated;
using Akka.Remote.Hosting;
using Bank;

var builder = WebApplication.CreateBuilder(args);
var settings = builder.Configuration;
var lease = ReplicatedPersistence.Lease;
var members = new ClusterOptions
{
    SeedNodes = settings.GetSection("Seeds").Get<string[]>(),
    SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease },
};
var remembered = new ShardOptions
{
    StateStoreMode = StateStoreMode.DData,
    RememberEntities = true,
    RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
};

// The store follows the instances: above three, one that stops hands its replicas over. /health paces a deployment.
settings["Node:LeaveOnShutdown"] ??= "true";
settings["Node:HealthAwaitsReplicas"] ??= "true";
builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromMinutes(2));
builder.Services.AddJournalNode(settings.GetSection("Node"));
builder.Services.AddAkka("bank", akka => akka
    .WithReplicatedPersistence(journal: journal => journal.AddWriteEventAdapter<Tagger>("tagger", [typeof(Deposited)]))
    .WithRemoting(settings["Host"], settings.GetValue<int>("Port"))
    .WithClustering(members)
    .WithShardRegion<Account>("accounts", id => Props.Create<Account>(id), Account.Extractor, remembered)
    .WithSingleton<Projection>("totals", (_, _, services) => services.Props<Projection>(), new() { LeaseImplementation = lease })
    .AddHocon(settings["Hocon"] ?? "", HoconAddMode.Prepend));

var app = builder.Build();
var patience = TimeSpan.FromSeconds(5);
app.MapHealthChecks("/health");
app.MapPost("/accounts/{id}/{amount}", (string id, long amount, ActorRegistry actors) =>
    actors.Get<Account>().Ask<Receipt>(new Deposit(id, amount), patience));
app.MapGet("/accounts/{id}", (string id, ActorRegistry actors) => actors.Get<Account>().Ask<Statement>(new GetStatement(id), patience));
app.MapGet("/totals", (ActorRegistry actors) => actors.Get<Projection>().Ask<Totals>(new GetTotals(), patience));
app.MapGet("/members", (ActorSystem system) => Cluster.Get(system).State.Members.Select(member => $"{member.Status}"));
app.Run();
