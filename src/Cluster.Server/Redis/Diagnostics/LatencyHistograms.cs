using System.Numerics;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Config;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>LATENCY HISTOGRAM. Bucket n of a command counts its calls that took up to 2ⁿ µs. The last one has all slower calls.</summary>
internal static class LatencyHistograms
{
    public const int Buckets = 26;

    public static readonly ConfigSetting Tracking = ConfigSetting.Choice("latency-tracking", ["yes", "no"],
        services => services.Statistics.Latency.HasHistograms ? "yes" : "no",
        (services, value) => services.Statistics.Latency.HasHistograms = value == "yes");

    public static int BucketOf(long micros) => micros <= 1 ? 0 : Math.Min(BitOperations.Log2((ulong)micros - 1) + 1, Buckets - 1);

    /// <summary>A command stands for its subcommands too. Unknown and unused ones are left out.</summary>
    public static void Answer(ref RespOutput output, CommandCounts counts, CommandArguments arguments)
    {
        var wanted = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (int i = 2; i < arguments.Count; i++) wanted.Add(arguments.Text(i));
        var commands = Array.FindAll(CommandTable.WithSubcommands, spec => counts[spec].Histogram?.Sum() > 0
            && (wanted.Count == 0 || wanted.Contains(spec.Name) || wanted.Contains(spec.Name.Split('|')[0])));
        output.MapHeader(commands.Length);
        foreach (var spec in commands)
        {
            long[] histogram = counts[spec].Histogram!;
            output.Bulk(spec.NameBytes);
            output.MapHeader(2);
            output.Bulk("calls"u8);
            output.Integer(histogram.Sum());
            output.Bulk("histogram_usec"u8);
            output.MapHeader(histogram.Count(calls => calls > 0));
            long upToHere = 0;
            for (int bucket = 0; bucket < Buckets; bucket++)
            {
                if (histogram[bucket] <= 0) continue;
                output.Integer(1L << bucket);
                output.Integer(upToHere += histogram[bucket]);
            }
        }
    }
}
