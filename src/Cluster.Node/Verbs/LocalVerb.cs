using System.CommandLine;
using Cluster.Node.Launching;

namespace Cluster.Node.Verbs;

/// <summary>`local --nodes N [--data DIR] [--standalone] [-D key=value]…`: N nodes on this machine, each in its own process.</summary>
internal static class LocalVerb
{
    public static Command Create()
    {
        var nodes = new Option<int>("--nodes")
        {
            Description = "Number of nodes, 1 to 9.",
            HelpName = "N",
            DefaultValueFactory = _ => 3,
        };
        var data = SharedOptions.Data();
        var definitions = SharedOptions.Definitions();
        var standalone = SharedOptions.Standalone();
        var command = new Command("local", "Runs a cluster on this machine, for trials and tests.")
            { nodes, data, standalone, definitions };
        command.SetAction(parsed =>
        {
            string[] settings = SharedOptions.WithStandalone(parsed.GetValue(standalone), parsed.GetValue(definitions)!);
            var launch = new Launch(Files: [], settings, parsed.GetValue(data)) { Nodes = parsed.GetValue(nodes) };
            return launch.RunAsync(Preset.AsGiven, parsed.InvocationConfiguration);
        });
        return command;
    }
}
