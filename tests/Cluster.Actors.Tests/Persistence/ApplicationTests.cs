using System.Formats.Tar;
using System.IO.Compression;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Cluster.Persistence;
using Cluster.Persistence.Tests.Support;
using Xunit;

namespace Cluster.Actors.Tests.Persistence;

/// <summary>The plugins in an application's own ActorSystem, with Akka's default serializer.</summary>
public sealed class ApplicationTests : IDisposable
{
    private readonly PluginFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Events_survive_a_restart_in_a_folder_of_any_name()
    {
        string folder = Path.Combine(_folder.Path, "a \"b\" \\new ${ä} #");
        await OrderAsync(DurablePersistence.InFolder(folder), new Ordered("tea", 1));
        Assert.Equal([new("tea", 1), new("jam", 2)], await OrderAsync(DurablePersistence.InFolder(folder), new Ordered("jam", 2)));
        Assert.True(Directory.Exists(Path.Combine(folder, "journal", "log")));
    }

    [Fact]
    public async Task A_released_folder_opens_under_the_released_class_names()
    {
        using var golden = File.OpenRead(Path.Combine(AppContext.BaseDirectory, "plugin-json-v1.tar.gz"));
        await TarFile.ExtractToDirectoryAsync(new GZipStream(golden, CompressionMode.Decompress), _folder.Path, overwriteFiles: true);
        var config = ConfigurationFactory.ParseString("""
            cluster.persistence.journal.class = "Cluster.Actors.Persistence.DurableJournal, Cluster.Actors"
            cluster.persistence.snapshot-store.class = "Cluster.Actors.Persistence.DurableSnapshotStore, Cluster.Actors"
            """).WithFallback(DurablePersistence.InFolder(_folder.Path));

        await OrderAsync(config, new Ordered("rye", 3));
        var orders = await OrderAsync(config, new Ordered("oil", 4));

        Assert.Equal([("tea", 1), ("jam", 2), ("rye", 3), ("oil", 4)], orders.Select(order => (order.Item, order.Count)));
        Assert.Equal("orders", orders[1].Customer?.Path.Name);
    }

    private static async Task<List<Ordered>> OrderAsync(Config config, Ordered order)
    {
        var system = ActorSystem.Create("app", config);
        try
        {
            return await system.ActorOf(Props.Create(() => new Orders()), "orders").Ask<List<Ordered>>(order, TimeSpan.FromSeconds(60));
        }
        finally
        {
            await system.Terminate();
        }
    }

    private sealed class Orders : ReceivePersistentActor
    {
        private List<Ordered> _orders = [];

        public Orders()
        {
            Recover<SnapshotOffer>(offer => _orders = (List<Ordered>)offer.Snapshot);
            Recover<Ordered>(order => _orders.Add(order));
            Command<Ordered>(order => Persist(order, _ => Sender.Tell(_orders = [.. _orders, order])));
        }

        public override string PersistenceId => "orders";
    }
}
