using Cluster.Actors.Wire;
using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.World;

/// <summary>Delays, loses, duplicates and reorders packets, and blocks links in either direction.</summary>
internal sealed class Network(SimulatedWorld world, SimulationRandom random, int nodes) : IDisposable
{
    private readonly bool[,] _blocked = new bool[nodes, nodes];
    private readonly long[,] _lastArrival = new long[nodes, nodes];
    private readonly bool[] _apart = new bool[nodes];

    /// <summary>The buffer in which all nodes encode their messages.</summary>
    public WireWriter Writer { get; } = new();

    public double Loss { get; set; }

    public double Duplication { get; set; }

    /// <summary>The probability that later packets may overtake one. All others keep their order.</summary>
    public double Stragglers { get; set; }

    /// <summary>µs, one way.</summary>
    public long MinimumDelay { get; set; } = 100;

    /// <summary>µs on top of the minimum delay.</summary>
    public long MeanDelay { get; set; } = 200;

    public void Block(int from, int to) => _blocked[from, to] = true;

    public void Heal(int from, int to) => _blocked[from, to] = false;

    public bool IsBlocked(SimulatedNode from, SimulatedNode to) => _blocked[from.Index, to.Index] || _apart[from.Index] != _apart[to.Index];

    /// <summary>Nodes that are set apart reach only each other until <see cref="Meet"/>.</summary>
    public void SetApart(int node) => _apart[node] = true;

    public void Meet() => Array.Clear(_apart);

    public void HealLinks() => Array.Clear(_blocked);

    public void HealAll()
    {
        HealLinks();
        Meet();
        Loss = Duplication = Stragglers = 0;
        (MinimumDelay, MeanDelay) = (100, 200);
    }

    public void Send(Packet packet)
    {
        double loss = packet.Heartbeat is not null && world.Options.Scenario == Scenario.LostHeartbeats ? 0.2 : Loss;
        if (IsBlocked(packet.From, packet.To) || random.Chance(loss))
        {
            world.Coverage.MessagesLost++;
            return;
        }

        if (random.Chance(Duplication))
        {
            world.Coverage.MessagesDuplicated++;
            DeliverLater(packet);
        }

        DeliverLater(packet);
    }

    public void Dispose() => Writer.Dispose();

    private void DeliverLater(Packet packet)
    {
        long arrival = world.Loop.Now + MinimumDelay + random.Around(MeanDelay);
        ref long last = ref _lastArrival[packet.From.Index, packet.To.Index];
        if (random.Chance(Stragglers))
            arrival += random.Around(random.Chance(0.5) ? 300_000 : 5_000);
        else
            last = arrival = Math.Max(arrival, last);
        world.Loop.After(arrival - world.Loop.Now, packet);
    }
}
