using System.CommandLine;
using System.Reflection;
using Cluster.Actors.Topology;

namespace Cluster.Node.CommandLine;

internal static class VersionVerb
{
    public static string Version { get; } = Read();

    public static Command Create()
    {
        var command = new Command("version", "Prints the version and the feature levels that this build supports.");
        command.SetAction(parsed =>
        {
            parsed.InvocationConfiguration.Output.WriteLine($"cluster {Version}");
            parsed.InvocationConfiguration.Output.WriteLine($"feature levels {FeatureRange.OfThisProcess()}");
        });
        return command;
    }

    private static string Read()
    {
        string text = typeof(VersionVerb).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0";
        int build = text.IndexOf('+');
        return build < 0 ? text : text[..build];
    }
}
