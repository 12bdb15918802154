using System.CommandLine;
using Cluster.Node.Configuration;
using Cluster.Node.Local;
using Cluster.Server.Logging;
using Microsoft.Extensions.Logging;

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
            var loaded = SettingsLoader.Load(parsed.GetValue(config)!, settings, parsed.GetValue(data));
            return RunAsync(loaded, parsed.GetValue(withParent), parsed.InvocationConfiguration);
        });
        return command;
    }

    /// <param name="prepare">Gets the node before it starts.</param>
    public static async Task<int> RunAsync(
        LoadedSettings loaded, bool withParent, InvocationConfiguration console, Action<NodeHost>? prepare = null)
    {
        // Under `cluster local` a second Ctrl-C ends the parent, and so its nodes.
        using var signals = new StopSignals(HangUp.IsIgnored, survivesRepeats: withParent);
        using var output = new ServerOutput(console.Output, console.Error);
        var stopAsked = withParent ? Task.WhenAny(signals.WhenAskedAsync(), ParentWatch.WhenAskedAsync()) : signals.WhenAskedAsync();
        var level = LogLevels.Parse(loaded.AkkaConfig.GetString("akka.loglevel")) ?? LogLevel.None;
        using var log = new LineLog(new ServerOutput(console.Error, console.Error), level, loaded.Settings.Telemetry.LogsJson)
        {
            Node = loaded.Settings.NodeName,
        };
        using var otlp = loaded.Settings.Telemetry.OtlpEndpoint is null
            ? null
            : new OtlpExport(loaded.Settings, level, log.CreateLogger("otlp"));
        while (true)
        {
            var logs = new LoggerFactory(otlp is null ? [log] : [log, otlp]);
            await using var host = new NodeHost(loaded, output, logs) { OwnsProcess = true };
            prepare?.Invoke(host);
            await host.StartAsync().ConfigureAwait(false);
            int code = await host.RunAsync(stopAsked).ConfigureAwait(false);
            if (!host.IsOutdated || stopAsked.IsCompleted) return code;
        }
    }
}
