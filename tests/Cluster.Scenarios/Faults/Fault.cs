using System.Net.Sockets;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;

namespace Cluster.Scenarios.Faults;

internal enum FaultKind
{
    KillLeader,
    KillOne,
    KillMajority,
    KillAll,
    RestartStorm,
    StopLeader,
    StopOne,
    IsolateLeader,
    Halves,
    DeafLeader,
    DumbLeader,
    Ring,

    /// <summary>
    /// Isolates two of five nodes that hold a majority of some shard. That shard must keep serving, although the Akka cluster considers
    /// them lost.
    /// </summary>
    ShardMajorityInMinority,
    HungDisk,
    FullDisk,
    RollingRestart,

    /// <summary>Transfers leadership while a node is dead. Writes that wait for that node are retried at the next leader.</summary>
    TransferWithoutOne,
    ClockLeap,
    RestartWithWrongClock,

    /// <summary>Never combined with other faults: if all nodes are down, a jump of all clocks looks like a long power failure.</summary>
    AllClocksLeap,
}

/// <summary>Injects one fault at nodes chosen by the seed. <see cref="FaultyCluster.EndFaultsAsync"/> ends all faults.</summary>
internal sealed class Fault(FaultyCluster cluster, WallClock[] clocks, Random random, FaultKind kind)
{
    private const int StormRestarts = 4;

    /// <summary>Smaller than a record of the workload, so that the disk fills up in the middle of one.</summary>
    private const long BytesLeft = 8 << 10;

    /// <returns>A description of the fault and its targets.</returns>
    public async Task<string> BeginAsync(ClusterObserver observer)
    {
        var running = cluster.All.Where(node => node is { Runs: true, Process: { IsStopped: false, WasEnded: false } }).ToArray();
        if (running.Length == 0) return $"{kind}: nobody is left";
        var one = running[random.Next(running.Length)];
        var leader = await LeaderAsync(running) ?? one;
        int at = cluster.PlaceOf(leader);
        var cut = random.Next(2) == 0 ? CutKind.Silent : CutKind.Fast;
        switch (kind)
        {
            case FaultKind.KillLeader:
                leader.Process!.Send(Signal.Kill);
                return Said(leader);
            case FaultKind.KillOne:
                one.Process!.Send(Signal.Kill);
                return Said(one);
            case FaultKind.KillMajority:
                return Said(KillSome(running, (cluster.All.Length / 2) + 1));
            case FaultKind.KillAll:
                return Said(KillSome(running, running.Length));
            case FaultKind.RestartStorm:
                for (int i = 0; i < StormRestarts; i++)
                {
                    one.Process!.Send(Signal.Kill);
                    if (one == cluster.OnDisk && cluster.Disk.IsFrozen) return Said(one);
                    await one.Process.ExitCodeAsync();
                    one.Start();
                    await Hold.ForAsync(TimeSpan.FromMilliseconds(random.Next(50, 1_500))); // during startup
                }

                one.Process!.Send(Signal.Kill);
                return Said(one);
            case FaultKind.StopLeader:
                leader.Process!.Send(Signal.Stop);
                return Said(leader);
            case FaultKind.StopOne:
                one.Process!.Send(Signal.Stop);
                return Said(one);
            case FaultKind.IsolateLeader:
                cluster.Network.Cut(cut, [at], cluster.PlacesExcept(at));
                return $"{cut} {Said(leader)}";
            case FaultKind.Halves:
                int[] places = [.. Enumerable.Range(0, cluster.All.Length)];
                random.Shuffle(places);
                int[] few = places[..(places.Length / 2)];
                cluster.Network.Cut(cut, few, cluster.PlacesExcept(few));
                return $"{cut} {Said([.. few.Select(place => cluster.All[place])])} from the others";
            case FaultKind.DeafLeader:
                cluster.Network.CutOneWay(cluster.PlacesExcept(at), [at]);
                return Said(leader);
            case FaultKind.DumbLeader:
                cluster.Network.CutOneWay([at], cluster.PlacesExcept(at));
                return Said(leader);
            case FaultKind.Ring:
                for (int place = 0; place < cluster.All.Length; place++)
                {
                    int next = (place + 1) % cluster.All.Length, before = (place + cluster.All.Length - 1) % cluster.All.Length;
                    cluster.Network.CutOneWay(cluster.PlacesExcept(place, next, before), [place]);
                }

                return "Ring: each hears its two neighbours";
            case FaultKind.ShardMajorityInMinority:
                return await CutOffMajorityOfAShardAsync(cut);
            case FaultKind.HungDisk:
                cluster.Disk.Freeze();
                return Said(cluster.OnDisk);
            case FaultKind.FullDisk:
                if (cluster.Disk.IsFrozen) return "FullDisk: it hangs already";
                cluster.Disk.Fill(BytesLeft);
                return Said(cluster.OnDisk);
            case FaultKind.RollingRestart:
                foreach (var node in running)
                {
                    if (node == cluster.OnDisk && cluster.Disk.IsFrozen) continue;
                    node.Process!.Send(Signal.Terminate);
                    await node.Process.ExitCodeAsync();
                    node.Start();
                    await Hold.ForAsync(TimeSpan.FromMilliseconds(random.Next(500, 3_000)));
                }

                return Said(running);
            case FaultKind.TransferWithoutOne:
                one.Process!.Send(Signal.Kill);
                await Hold.ForAsync(TimeSpan.FromMilliseconds(200));
                observer.BeginOutages();

                // Writes from before the kill time out first; those after them cannot have reached the dead node.
                await Hold.ForAsync(MixedLoad.ReplyLimit);
                random.Shuffle(running);
                return $"{Said(one)}: {await TransferAsync(running.Where(node => node != one).Take(2))}";
            case FaultKind.ClockLeap or FaultKind.RestartWithWrongClock or FaultKind.AllClocksLeap:
                return await SetClocksAsync(random.Next(2) == 0 ? leader : one);
            default:
                throw new InvalidOperationException($"{kind}");
        }
    }

    private string Said(params Member[] nodes) => $"{kind} {string.Join(",", nodes.Select(node => node.Name))}";

    private async Task<string> SetClocksAsync(Member node)
    {
        int offset = WallClock.OffsetsInSeconds[random.Next(WallClock.OffsetsInSeconds.Length)];
        if (clocks.Any(clock => clock.IsWrong)) return $"{kind}: a clock is wrong already";
        if (kind == FaultKind.AllClocksLeap)
        {
            foreach (var clock in clocks) clock.Set(offset);
            await Hold.ForAsync(WallClock.Settling);
            return $"{kind} by {offset} s";
        }

        bool restarts = kind == FaultKind.RestartWithWrongClock;
        if (restarts && node == cluster.OnDisk && (cluster.Disk.IsFrozen || cluster.Disk.IsFull)) return $"{kind}: its disk takes nothing";
        if (restarts) await node.KillAsync();
        clocks[cluster.PlaceOf(node)].Set(offset);
        await (restarts ? node.StartAsync() : Hold.ForAsync(WallClock.Settling / 2));
        return $"{Said(node)} by {offset} s";
    }

    /// <summary>Requests a transfer of every shard to each of these nodes in turn. Any reply is acceptable under faults.</summary>
    public static async Task<string> TransferAsync(IEnumerable<Member> targets)
    {
        int done = 0;
        foreach (var target in targets)
        {
            try
            {
                using var client = target.Connect();
                int shards = (await target.TopologyAsync()).Shards.Length;
                await client.SendAsync(Enumerable.Range(0, shards).Select(i => (string[])["CLUSTER", "TRANSFER", $"{i}", target.Name]));
                done += (await client.ReceiveAsync(shards)).Count(reply => reply.IsOk);
            }
            catch (Exception e)
                when (e is HttpRequestException or IOException or SocketException or TimeoutException or TaskCanceledException)
            {
                return $"{done} transfers, then {target.Name} did not answer";
            }
        }

        return $"{done} transfers";
    }

    private async Task<string> CutOffMajorityOfAShardAsync(CutKind cut)
    {
        if (cluster.All.Length != 5 || cluster.All.Any(node => node is not { Runs: true, Process: { IsStopped: false, WasEnded: false } }))
            return $"{kind}: needs five running nodes";
        if (cluster.Network.IsCut)
            return $"{kind}: with another cut nobody has a majority of the meta shard, and nobody is taken out of the Akka cluster";
        if (cluster.Disk.IsFrozen || cluster.Disk.IsFull)
            return $"{kind}: with a disk that takes nothing neither two replicas nor three nodes are sure to be a majority";
        if (clocks.Any(clock => clock.IsWrong)) return $"{kind}: a node with a wrong clock does not lead";
        int pick = random.Next(1_000);
        TopologyDocument topology = null!;
        await Poll.UntilAsync("every replica's node is known by its name", async () =>
        {
            topology = await cluster.All[0].TopologyAsync();
            var stranger = topology.Shards.SelectMany(row => row.Replicas).FirstOrDefault(
                replica => !cluster.All.Any(node => node.Name == replica.Node));
            return topology.Shards.Length == 0 ? "no shards" : stranger?.Node;
        });
        var shard = topology.Shards[pick % topology.Shards.Length];
        int[] few = [.. shard.Replicas.Take(2).Select(replica => Array.FindIndex(cluster.All, node => node.Name == replica.Node))];
        int[] many = cluster.PlacesExcept(few);
        cluster.Network.Cut(cut, few, many);
        var witness = cluster.All[many[0]];
        await Poll.UntilAsync("the two are down for the Akka cluster", async () =>
            (await witness.TopologyAsync())
                .Nodes.Where(node => few.Any(place => cluster.All[place].Name == node.Name) && node.Status != "down").Select(node =>
                $"{node.Name} is {node.Status}").FirstOrDefault());
        string key = Keys.TagOf(shard.Shard, topology.Shards.Length) + ":minority";
        Member[] two = [.. few.Select(place => cluster.All[place])];
        bool isMajority = true;
        await Poll.UntilAsync($"shard {shard.Shard} continues among the two", async () =>
        {
            using var client = two[0].Connect();
            var reply = await client.CallAsync("SET", key, "1");
            if (reply.IsOk) return null;
            isMajority = await IsMajorityAsync(two, shard.Shard);
            return isMajority ? reply.ToString() : null;
        });
        return $"{cut} {Said(two)} {(isMajority ? "with" : "during a move, without")} the majority of shard {shard.Shard}";
    }

    /// <summary>The planner may have changed the voters between the choice of the nodes and the partition.</summary>
    private static async Task<bool> IsMajorityAsync(Member[] nodes, int shard)
    {
        foreach (var node in nodes)
        {
            var voters = (await node.TopologyAsync()).Shards[shard].Replicas.Where(replica => replica.Role != "learner").ToList();
            int among = voters.Count(voter => nodes.Any(member => member.Name == voter.Node));
            if (voters.Count > 0 && 2 * among <= voters.Count) return false;
        }

        return true;
    }

    private Member[] KillSome(Member[] running, int count)
    {
        random.Shuffle(running);
        var victims = running.Take(count).ToArray();
        foreach (var victim in victims) victim.Process!.Send(Signal.Kill);
        return victims;
    }

    /// <summary>The node that leads the most shards, according to the first node that replies.</summary>
    private static async Task<Member?> LeaderAsync(Member[] running)
    {
        foreach (var witness in running)
        {
            try
            {
                var topology = await witness.TopologyAsync();
                return running.MaxBy(node => topology.LedBy(node.Name));
            }
            catch (Exception failure) when (failure is HttpRequestException or IOException or SocketException or TaskCanceledException)
            {
                // The node is partitioned, paused or still starting.
            }
        }

        return null;
    }
}
