using System.CommandLine;
using Cluster.Node.Configuration;
using Cluster.Node.Local;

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
        command.SetAction(async parsed =>
        {
            int count = parsed.GetValue(nodes);
            if (count is < 1 or > 9) throw new SettingsException($"--nodes: expected a number from 1 to 9, got {count}");
            using var signals = new StopSignals(HangUp.Stops);
            string[] settings = SharedOptions.WithStandalone(parsed.GetValue(standalone), parsed.GetValue(definitions)!);
            var plan = LocalPlan.Create(count, settings, parsed.GetValue(data));
            var console = parsed.InvocationConfiguration;
            using var output = new ServerOutput(console.Output, console.Error);
            using var errors = new ServerOutput(console.Error, console.Error);
            await using var cluster = new LocalCluster(plan, output, errors);
            return await cluster.RunAsync(signals.WhenAskedAsync()).ConfigureAwait(false);
        });
        return command;
    }
}
