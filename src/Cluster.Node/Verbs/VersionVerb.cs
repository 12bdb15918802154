using System.CommandLine;
using Cluster.Server;
using Cluster.Shards.Topology;

namespace Cluster.Node.Verbs;

internal static class VersionVerb
{

    public static Command Create()
    {
        var command = new Command("version", "Prints the version and the feature levels that this build supports.");
        command.SetAction(parsed =>
        {
            parsed.InvocationConfiguration.Output.WriteLine($"cluster {Release.Version}");
            parsed.InvocationConfiguration.Output.WriteLine($"feature levels {FeatureRange.OfThisProcess()}");
        });
        return command;
    }
}
