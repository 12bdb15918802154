namespace Cluster.Simulation.World;

/// <summary>A check has found a violation. The same options reproduce it.</summary>
internal sealed class SimulationFailedException(ulong seed, long time, string violation, Exception? inner)
    : Exception($"seed {seed} at {time / 1e6:F6} s: {violation}", inner)
{
    public ulong Seed => seed;

    public long Time => time;

    public string Violation => violation;
}
