using System.CommandLine;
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
        command.SetAction(parsed =>
        {
            string[] settings = SharedOptions.WithStandalone(parsed.GetValue(standalone), parsed.GetValue(definitions)!);
            return RunAsync(LocalPlan.Create(parsed.GetValue(nodes), settings, parsed.GetValue(data)), parsed.InvocationConfiguration);
        });
        return command;
    }

    public static async Task<int> RunAsync(
        LocalPlan plan, InvocationConfiguration console, Func<IEnumerable<string>, string, string>? greeting = null)
    {
        using var signals = new StopSignals(HangUp.Stops);
        using var output = new ServerOutput(console.Output, console.Error);
        using var errors = new ServerOutput(console.Error, console.Error);
        await using var cluster = new LocalCluster(plan, output, errors) { Greeting = greeting };
        return await cluster.RunAsync(signals.WhenAskedAsync()).ConfigureAwait(false);
    }
}
