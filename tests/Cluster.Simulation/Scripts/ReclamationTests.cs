using System.Text;
using Cluster.Actors.Peers;
using Cluster.Commands.Hashes;
using Cluster.Commands.Protocol;
using Cluster.Shards.Status;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Clients;
using Cluster.Simulation.World;
using Cluster.Storage.Keys.Pages;
using Xunit;

namespace Cluster.Simulation.Scripts;

/// <summary>Sweeps and evictions take only what they should.</summary>
public sealed class ReclamationTests
{
    private const int LimitBytes = 8000;

    private static readonly SimulationOptions WithLimit =
        Script.Defaults with { Limit = new DataLimit(LimitBytes, EvictionPolicy.Named("allkeys-lru")) };

    [Theory, InlineData("HPERSIST"), InlineData("HGETDEL")]
    public void A_late_sweep_spares_the_page_that_has_taken_its_timers_number(string freesTimer) => Script.Run(script =>
    {
        string key = NewCollection(script), large = new('v', 2000);
        script.Call("HSET", key, "stays", large);
        script.Call("HSETEX", key, "EX", "60", "FIELDS", "1", "-1", "v");
        var timer = NewestPages(script).Single(static page => page.ExpiresAt != 0);
        script.Call(freesTimer, key, "FIELDS", "1", "-1");
        // A new page gets one of a few numbers at random.
        for (int tries = 0; !NewestPages(script).Exists(page => page.Number == timer.Number && page.Value is not null); tries++)
        {
            Assert.True(tries < 100, "no page takes the timer's number");
            script.Call("HDEL", key, "new");
            script.Call("HSET", key, "new", large);
        }

        var sweep = new ArgumentList();
        sweep.Add(FieldTimers.Sweep.NameBytes);
        sweep.Add(new PageKey(timer.Owner, timer.Number).Span);
        sweep.Add("1000"u8);
        script.Send(script.Leader.Node, batch => batch.Arguments.AddCall(sweep.Arguments, writes: false, protocol: 2))();

        Assert.Contains(large, script.Call("HGET", key, "new"));
    });

    [Fact]
    public void Evicting_a_large_key_takes_no_small_ones_beyond_the_need() => Script.Run(WithLimit, script =>
    {
        string list = NewCollection(script);
        script.Call(["RPUSH", list, .. Enumerable.Repeat(new string('e', 201), 15)]);
        script.Pass(5_000_000);
        script.AddKeys(count: 10, bytes: 50);

        script.Write(bytes: 3000);
        script.Pass(1_000_000);

        Assert.Equal(":0\r\n", script.Call("LLEN", list));
        Assert.Equal(11, script.Leader.Local.Store.Count);
    });

    [Fact]
    public void A_list_that_is_moved_and_flushed_before_either_commits_causes_no_eviction() => Script.Run(WithLimit, script =>
    {
        var (world, leader, store) = (script.World, script.Leader, script.Leader.Local.Store);
        for (int i = 0; i < 20; i++)
            Send(DatabaseAction.Push, database: 1)();
        // This write exceeds the limit, unless the list is gone. It commits alone.
        var written = script.SendWrite(leader.Node, bytes: 3000);
        script.Until(() => script.Followers.Any(static follower => follower.Checker.Log.Last.Change is not null));
        world.Network.Drops = static packet => packet.Kind == PeerItemKind.PullAnswer;

        Send(DatabaseAction.Move, database: 1);
        var flushed = Send(DatabaseAction.Flush, database: 2);
        written();
        script.Pass(300_000);

        Assert.True(store.Meter.Committed.Bytes > LimitBytes);
        Assert.NotEqual(store.Databases.CommittedSpaceOf(2), store.Databases.SpaceOf(2));
        world.Network.Drops = null;
        flushed();
        script.Converge();
        Assert.Equal(0, world.Coverage.Evictions);

        Func<string> Send(DatabaseAction action, int database) => script.Send(leader.Node, batch =>
        {
            var command = new DatabaseCommand(world.NextId(), action, database, Other: 2);
            command.AddTo(batch);
            world.Databases.Sent(batch.Session!, [command]);
        });
    });

    private static string NewCollection(Script script) =>
        Encoding.Latin1.GetString(BitConverter.GetBytes(script.World.Clients.NewKey(0, KeyWorkload.Queue).Key));

    private static List<SeenPage> NewestPages(Script script)
    {
        var record = script.Shard.Checker.Committed.Last;
        while (record.Stamp is null)
            record = record.Previous;
        return record.Pages;
    }
}
