using System.CommandLine;
using Cluster.Node.Configuration;
using Cluster.Node.Local;
using Cluster.Server.Api.Restarts;
using Cluster.Server.Logging;
using Cluster.Server.Settings;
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

    /// <summary>A pipe is empty the second time, so the node would come back without its folder or its password.</summary>
    private string? ProblemOfRunningAgain(Preset preset, LoadedSettings loaded, NodeHost host) =>
        loaded.Layers.Select(layer => layer.Pipe).OfType<string>().FirstOrDefault() is { } pipe
            ? $"its configuration came through the pipe {pipe}, which cannot be read again: stop it and start it by hand"
            : ProcessCalls.ProblemOfRunningAgain() ?? ProblemOfFiles(loaded) ?? preset.ProblemOfRepeating(host);

    /// <summary>Reads the operator's files again, as the next start will.</summary>
    private string? ProblemOfFiles(LoadedSettings loaded)
    {
        try
        {
            if (Files is not []) SettingsLoader.Load([.. loaded.Layers.Select(Reread)]);
            return null;
        }
        catch (SettingsException e)
        {
            return $"its next start would fail: {e.Message}";
        }

        ConfigLayer Reread(ConfigLayer layer) => layer.IsFile && Files.Contains(layer.Origin) ? ConfigLayer.FromFile(layer.Origin) : layer;
    }

    private async Task<int> RunOneAsync(Preset preset, InvocationConfiguration console)
    {
        var stopWait = StopWait.OfEnvironment();
        var parentAsked = new Lazy<Task>(() => WithParent ? ParentWatch.WhenAskedAsync() : Task.Delay(Timeout.Infinite));
        while (true)
        {
            var (loaded, prepare) = await preset.LoadAsync(this, console.Error).ConfigureAwait(false);
            // Under `cluster local` a second Ctrl-C ends the parent, and so its nodes.
            using var signals = new StopSignals(HangUp.IsIgnored, survivesRepeats: WithParent);
            var running = RunUntilRestartAsync(preset, loaded, prepare, console, signals, stopWait, parentAsked);
            if (await running.ConfigureAwait(false) is { } code) return code;

            // A signal that has come since the node stopped would be lost with this program.
            if (signals.Token.IsCancellationRequested) return ExitCode.Ok;

            // Where a process cannot replace its program, it reads its files again and goes on with the same one.
            if (ProcessCalls.RunAgain() is { } failure) throw new NodeRefusedException($"the restart has failed: {failure}");
        }
    }

    /// <summary>Returns the exit code, or null if the node has stopped to start again.</summary>
    private async Task<int?> RunUntilRestartAsync(
        Preset preset, LoadedSettings loaded, Action<NodeHost>? prepare, InvocationConfiguration console, StopSignals signals,
        StopWait stopWait, Lazy<Task> parentAsked)
    {
        using var output = new ServerOutput(console.Output, console.Error);
        var stopAsked = Task.WhenAny(signals.WhenAskedAsync(), parentAsked.Value);
        var restart = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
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
            var host = new NodeHost(loaded, output, logs) { OwnsProcess = true };
            var nodeLog = logs.CreateLogger("node");
            int code;
            await using (host.ConfigureAwait(false))
            {
                host.Health.Restart = new SelfRestart(() => ProblemOfRunningAgain(preset, loaded, host), () => restart.TrySetResult());
                prepare?.Invoke(host);
                await host.StartAsync().ConfigureAwait(false);
                using var ended = new CancellationTokenSource();
                var mayStop = stopWait.UntilAsync(signals, host, nodeLog, ended.Token);
                code = await host.RunAsync(Task.WhenAny(mayStop, parentAsked.Value, restart.Task)).ConfigureAwait(false);
                await ended.CancelAsync().ConfigureAwait(false);
                if (mayStop.IsFaulted) await mayStop.ConfigureAwait(false);
                if (restart.Task.IsCompleted) nodeLog.LogInformation("restarting, as `cluster restart` has asked");
            }

            if (stopAsked.IsCompleted) return code;
            if (restart.Task.IsCompleted) return null;
            if (!host.IsOutdated) return code;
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
