using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.Faults;

// Partitions, in one or both directions, and links that are long or have little bandwidth.
internal sealed partial class FaultPlan
{
    private void Isolate(SimulatedNode node, bool inward, bool outward, long? micros = null)
    {
        long duration = micros ?? random.Between(100_000, 5_000_000);
        world.Coverage.Partitions++;
        world.Coverage.OneWayPartitions += inward && outward ? 0 : 1;
        world.Trace(node, $"is isolated for {duration / 1e6} s: inward {inward}, outward {outward}");
        Block(duration, (from, to) => (inward && to == node.Index) || (outward && from == node.Index));
    }

    private void SplitInTwo()
    {
        world.Coverage.Splits++;
        int side = random.Below(1 << Nodes.Length);
        world.Trace($"the network splits: {side:b}");
        Block(random.Between(500_000, 6_000_000), (from, to) => ((side >> from) & 1) != ((side >> to) & 1));
    }

    private void Narrow(SimulatedNode node)
    {
        if (random.Chance(0.5))
            Lengthen(node);
        long rate = random.Between(1_000, 4_000) << random.Below(6);
        world.Coverage.NarrowLinks++;
        world.Trace(node, $"its links carry {rate} bytes per second");
        world.Network.Limit(node.Index, rate, Math.Min(world.Loop.Now + random.Between(1_000_000, 8_000_000), world.Options.FaultMicros));
    }

    /// <summary>A leader takes several seconds to notice a longer path, unless it is new.</summary>
    private void Lengthen(SimulatedNode node)
    {
        long micros = random.Between(5_000, 10_000) << random.Below(5);
        world.Coverage.LongLinks++;
        world.Trace(node, $"its links take {micros} µs longer");
        world.Network.Lengthen(node.Index, micros, world.Options.FaultMicros);
    }

    /// <summary>A real link never loses messages without breaking.</summary>
    private static void ResetLink(SimulatedNode one, SimulatedNode other)
    {
        one.Process?.Links?.ClosedBy(other);
        other.Process?.Links?.ClosedBy(one);
    }

    private void BlockOneLink()
    {
        var link = (random.Below(Nodes.Length), random.Below(Nodes.Length));
        world.Trace($"link {link} is blocked");
        Block(random.Between(100_000, 5_000_000), (from, to) => (from, to) == link);
    }

    private void Block(long duration, Func<int, int, bool> isAffected)
    {
        // A firewall may reset connections, which makes live nodes look dead. Some resets are all that happens.
        bool resets = random.Chance(0.4);
        if (resets && random.Chance(0.2))
            duration = random.Between(1, 5_000);
        foreach (var from in Nodes)
        {
            foreach (var to in Nodes.Where(other => other != from && isAffected(from.Index, other.Index)))
            {
                world.Network.Block(from.Index, to.Index);
                world.Loop.After(duration, () => world.Network.Heal(from.Index, to.Index));
                if (!resets)
                    continue;
                world.Coverage.FalseHints++;
                Later(random.Around(10_000), () => to.Process?.Links?.ClosedBy(from));
            }
        }
    }
}
