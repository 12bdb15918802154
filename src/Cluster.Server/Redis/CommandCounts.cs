using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Diagnostics;

namespace Cluster.Server.Redis;

/// <summary>One line of INFO commandstats. A connection's reader writes the first two, and its writer the others.</summary>
internal record struct CommandCount(long Calls, long Rejected, long Failed, long Micros)
{
    /// <summary>The buckets of <see cref="LatencyHistograms"/>. Null before the first reply.</summary>
    public long[]? Histogram { get; private set; }

    public void AddToBucket(int bucket, long calls) => (Histogram ??= new long[LatencyHistograms.Buckets])[bucket] += calls;
}

/// <summary>
/// Calls by command. Each connection counts for itself, so the path of a command shares no counter. A connection uses few of the commands,
/// so counters are allocated in small blocks on first use.
/// </summary>
internal sealed class CommandCounts
{
    private const int BlockLength = 8;

    private readonly CommandCount[]?[] _blocks = new CommandCount[]?[(CommandTable.WithSubcommands.Length + BlockLength - 1) / BlockLength];

    public ref CommandCount this[CommandSpec spec] =>
        ref (_blocks[spec.Number / BlockLength] ??= new CommandCount[BlockLength])[spec.Number % BlockLength];

    /// <param name="factor">-1 subtracts.</param>
    public void Add(CommandCounts other, int factor = 1)
    {
        for (int block = 0; block < _blocks.Length; block++)
        {
            if (other._blocks[block] is not { } added) continue;
            var sums = _blocks[block] ??= new CommandCount[BlockLength];
            for (int i = 0; i < BlockLength; i++)
            {
                sums[i].Calls += factor * added[i].Calls;
                sums[i].Rejected += factor * added[i].Rejected;
                sums[i].Failed += factor * added[i].Failed;
                sums[i].Micros += factor * added[i].Micros;
                if (added[i].Histogram is not { } histogram) continue;
                for (int bucket = 0; bucket < histogram.Length; bucket++) sums[i].AddToBucket(bucket, factor * histogram[bucket]);
            }
        }
    }
}
