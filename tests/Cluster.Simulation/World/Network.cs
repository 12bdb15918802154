using Cluster.Shards.Wire;
using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.World;

/// <summary>Delays, loses, duplicates and reorders packets, blocks links in either direction, and limits their rate.</summary>
internal sealed class Network(SimulatedWorld world, SimulationRandom random, int nodes) : IDisposable
{
    private readonly bool[,] _blocked = new bool[nodes, nodes];
    private readonly long[,] _lastArrival = new long[nodes, nodes];
    private readonly bool[] _apart = new bool[nodes];
    private readonly (long BytesPerSecond, long Until)[] _limits = new (long, long)[nodes];
    private readonly (long Micros, long Until)[] _detours = new (long, long)[nodes];
    private readonly long[,] _busyUntil = new long[nodes, nodes];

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

    /// <summary>For a script: sees every packet that is sent, and loses those that match.</summary>
    public Predicate<Packet>? Drops { get; set; }

    public void Block(int from, int to) => _blocked[from, to] = true;

    public void Heal(int from, int to) => _blocked[from, to] = false;

    public bool IsBlocked(SimulatedNode from, SimulatedNode to) => _blocked[from.Index, to.Index] || _apart[from.Index] != _apart[to.Index];

    /// <summary>Nodes that are set apart reach only each other until <see cref="Meet"/>.</summary>
    public void SetApart(int node) => _apart[node] = true;

    public void Limit(int node, long bytesPerSecond, long until) => _limits[node] = (bytesPerSecond, until);

    /// <summary>Adds a delay in both directions.</summary>
    public void Lengthen(int node, long micros, long until) => _detours[node] = (micros, until);

    public void Meet() => Array.Clear(_apart);

    public void HealLinks() => Array.Clear(_blocked);

    public void HealAll()
    {
        HealLinks();
        Meet();
        Drops = null;
        Loss = Duplication = Stragglers = 0;
        (MinimumDelay, MeanDelay) = (100, 200);
    }

    public void Send(Packet packet)
    {
        double loss = packet.Heartbeat is not null && world.Options.Scenario == Scenario.LostHeartbeats ? 0.2 : Loss;
        if (Drops?.Invoke(packet) == true || IsBlocked(packet.From, packet.To) || random.Chance(loss))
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
        long arrival = world.Loop.Now + MinimumDelay + random.Around(MeanDelay) + DetourOf(packet.From) + DetourOf(packet.To);
        ref long last = ref _lastArrival[packet.From.Index, packet.To.Index];
        if (random.Chance(Stragglers))
            arrival += random.Around(random.Chance(0.5) ? 300_000 : 5_000);
        else
            last = arrival = Math.Max(arrival, last);
        world.Loop.After((packet.IsData ? Transmit(packet, arrival) : arrival) - world.Loop.Now, packet);
    }

    private long DetourOf(SimulatedNode node) => _detours[node.Index].Until > world.Loop.Now ? _detours[node.Index].Micros : 0;

    /// <summary>Data queues up on a limited link. As in the product, urgent messages overtake it.</summary>
    private long Transmit(Packet packet, long arrival)
    {
        var (from, to) = (packet.From.Index, packet.To.Index);
        var (rate, until) = _limits[_limits[from].Until > arrival ? from : to];
        if (until <= arrival)
            return arrival;
        ref long busyUntil = ref _busyUntil[from, to];
        return busyUntil = Math.Min(until, Math.Max(busyUntil, arrival) + packet.Body!.Length * 1_000_000L / rate);
    }
}
