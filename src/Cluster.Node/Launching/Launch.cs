using System.CommandLine;
using Cluster.Node.Local;
using Cluster.Server.Logging;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Launching;

/// <summary>
/// The one path of `node`, `local` and `start`. It runs a node in this process, or several in child processes, which each take this path
/// again. A verb only gives its definitions, its number of nodes and its <see cref="Preset"/>.
/// </summary>
/// <param name="Definitions">Those that the verb's options stand for come first, so that -D overrides them.</param>
internal sealed record Launch(string[] Files, string[] Definitions, string? Data)
{
    /// <summary>Null runs one node in this process.</summary>
    public int? Nodes { get; init; }

    /// <summary>This process is one of several nodes, and ends with its parent.</summary>
    public bool WithParent { get; init; }

    /// <summary>Returns the exit code.</summary>
    public Task<int> RunAsync(Preset preset, InvocationConfiguration console) =>
        Nodes is { } count ? RunSeveralAsync(preset, count, console) : RunOneAsync(preset, console);

    private async Task<int> RunOneAsync(Preset preset, InvocationConfiguration console)
    {
        var (loaded, prepare) = await preset.LoadAsync(this, console.Error).ConfigureAwait(false);
        // Under `cluster local` a second Ctrl-C ends the parent, and so its nodes.
        using var signals = new StopSignals(HangUp.IsIgnored, survivesRepeats: WithParent);
        using var output = new ServerOutput(console.Output, console.Error);
        var stopAsked = WithParent ? Task.WhenAny(signals.WhenAskedAsync(), ParentWatch.WhenAskedAsync()) : signals.WhenAskedAsync();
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

    private async Task<int> RunSeveralAsync(Preset preset, int count, InvocationConfiguration console)
    {
        var plan = await preset.PlanAsync(this, count).ConfigureAwait(false);
        using var signals = new StopSignals(HangUp.Stops);
        using var output = new ServerOutput(console.Output, console.Error);
        using var errors = new ServerOutput(console.Error, console.Error);
        await using var cluster = new LocalCluster(plan, output, errors);
        return await cluster.RunAsync(signals.WhenAskedAsync()).ConfigureAwait(false);
    }
}
