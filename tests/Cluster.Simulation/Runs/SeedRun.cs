using System.Diagnostics;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Runs;

/// <summary>Runs consecutive seeds on several threads and collects their coverage and failures.</summary>
/// <param name="options">Those of the first seed.</param>
internal sealed class SeedRun(SimulationOptions options, long seeds, int workers)
{
    private readonly Lock _gate = new();
    private long _next;

    public ulong First => options.Seed;

    public long Seeds => seeds;

    public int Workers => workers;

    public Coverage Coverage { get; } = new();

    public List<SimulationFailedException> Failures { get; } = [];

    public TimeSpan Processor { get; private set; }

    public TimeSpan Elapsed { get; private set; }

    public void Execute()
    {
        var (before, watch) = (Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
        var threads = Enumerable.Range(0, workers).Select(_ => new Thread(Work)).ToList();
        threads.ForEach(static thread => thread.Start());
        threads.ForEach(static thread => thread.Join());
        (Processor, Elapsed) = (Environment.CpuUsage.TotalTime - before, watch.Elapsed);
    }

    public override string ToString() =>
        $"{seeds} seeds from {First} in {Elapsed.TotalSeconds:F1} s, {Processor.TotalMilliseconds / seeds:F1} ms of processor time each, "
        + $"{Failures.Count} failed";

    private void Work()
    {
        while (Interlocked.Increment(ref _next) - 1 is var index && index < seeds)
        {
            try
            {
                var coverage = SimulatedWorld.Run(options with { Seed = First + (ulong)index });
                lock (_gate)
                    Coverage.Add(coverage);
            }
            catch (SimulationFailedException failure)
            {
                lock (_gate)
                    Failures.Add(failure);
            }
        }
    }
}
