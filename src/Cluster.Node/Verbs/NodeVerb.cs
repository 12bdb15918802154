using System.CommandLine;
using Cluster.Node.Launching;
using Cluster.Node.Local;

namespace Cluster.Node.Verbs;

/// <summary>`node [--config FILE]… [--data DIR] [--standalone] [-D key=value]…`: runs one node until it is stopped.</summary>
internal static class NodeVerb
{
    public static Command Create()
    {
        var config = SharedOptions.Config();
        var data = SharedOptions.Data();
        var definitions = SharedOptions.Definitions();
        var standalone = SharedOptions.Standalone();
        var withParent = new Option<bool>(LocalProcess.WithParentOption) { Hidden = true };
        var command = new Command("node", "Runs one node (the default).") { config, data, standalone, definitions, withParent };
        command.SetAction(parsed =>
        {
            string[] settings = SharedOptions.WithStandalone(parsed.GetValue(standalone), parsed.GetValue(definitions)!);
            var launch = new Launch(parsed.GetValue(config)!, settings, parsed.GetValue(data)) { WithParent = parsed.GetValue(withParent) };
            return launch.RunAsync(Preset.AsGiven, parsed.InvocationConfiguration);
        });
        return command;
    }
}
