using System.CommandLine;
using Cluster.Node.Local;
using Cluster.Platform;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Logging;
using Cluster.Server.Settings.Table;
using Cluster.Server.Start;
using Cluster.Storage.Files;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Launching;

/// <summary>Runs a node in this process, or several in child processes, which each take this path again.</summary>
internal sealed record Launch(StartRequest Request)
{
    /// <summary>Null runs one node in this process.</summary>
    public int? Nodes { get; init; }

    /// <summary>This process is one of several nodes, and ends with its parent.</summary>
    public bool WithParent { get; init; }

    /// <summary>Returns the exit code.</summary>
    public Task<int> RunAsync(InvocationConfiguration console) =>
        Nodes is { } count ? RunSeveralAsync(count, console) : RunOneAsync(console);

    /// <summary>A single node would refuse that line. A restored one would begin to archive again.</summary>
    private static string? ProblemOfRepeating(LoadedSettings loaded, NodeHost host)
    {
        if (host.Health.Settings?.Settings.WithOwnArchive() is null || host.Health.Verdict.Nodes.Length != 1) return null;
        bool isInFile = loaded.Layers.First(layer => layer.Config.HasPath(Protection.ArchiveKey)).IsFile;
        return isInFile && host.Context?.Topology?.Content.RestoredFrom is null
            ? null
            : "its line names an archive, which the cluster has ended: stop it, and start it without that";
    }

    /// <summary>A pipe is empty the second time, so the node would come back without its folder or its password.</summary>
    private string? ProblemOfRunningAgain(LoadedSettings loaded, NodeHost host) =>
        loaded.Layers.Select(layer => layer.Pipe).OfType<string>().FirstOrDefault() is { } pipe
            ? $"its configuration came through the pipe {pipe}, which cannot be read again: stop it and start it by hand"
            : ProcessCalls.ProblemOfRunningAgain() ?? ProblemOfFiles(loaded) ?? ProblemOfRepeating(loaded, host);

    /// <summary>Reads the operator's files again, as the next start will.</summary>
    private string? ProblemOfFiles(LoadedSettings loaded)
    {
        try
        {
            if (Request.Files is not []) SettingsLoader.Load([.. loaded.Layers.Select(Reread)]);
            return null;
        }
        catch (SettingsException e)
        {
            return $"its next start would fail: {e.Message}";
        }

        ConfigLayer Reread(ConfigLayer layer) =>
            layer.IsFile && Request.Files.Contains(layer.Origin) ? ConfigLayer.FromFile(layer.Origin) : layer;
    }

    private async Task<PreparedStart> PrepareAsync(TextWriter errors)
    {
        var start = await Request.PrepareAsync().ConfigureAwait(false);
        foreach (string note in start.Notes) await errors.WriteLineAsync($"cluster: {note}").ConfigureAwait(false);
        if (start.Folder.IsMember && LocalAccess.Publish(start.Folder, start.Settings.Settings) is { } problem)
            await errors.WriteLineAsync($"cluster: {problem}").ConfigureAwait(false);
        return start;
    }

    private void Guide(NodeHost host, PreparedStart start)
    {
        var guide = new StartGuide(start.Folder);
        host.HasSocket = start.Folder.IsMember;
        if (start.Folder.IsMember || !WithParent) host.Greeting = guide.Lines;
        if (start.Folder is { IsMember: true, JoinedPin: null }) host.FindArchiveKey = () => guide.FindArchiveKey(host.Settings.NodeName);
    }

    private async Task<int> RunOneAsync(InvocationConfiguration console)
    {
        var stopWait = StopWait.OfEnvironment();
        var environment = new EnvironmentFile();
        var parentAsked = new Lazy<Task>(() => WithParent ? ParentWatch.WhenAskedAsync() : Task.Delay(Timeout.Infinite));
        while (true)
        {
            var start = await PrepareAsync(console.Error).ConfigureAwait(false);
            // Under --nodes a second Ctrl-C ends the parent, and so its nodes.
            using var signals = new StopSignals(HangUp.IsIgnored, survivesRepeats: WithParent);
            var running = RunUntilRestartAsync(start, console, signals, stopWait, environment, parentAsked);
            if (await running.ConfigureAwait(false) is { } code) return code;

            // A signal that has come since the node stopped would be lost with this program.
            if (signals.Token.IsCancellationRequested) return ExitCode.Ok;

            // Where a process cannot replace its program, it reads its files again and goes on with the same one.
            if (ProcessCalls.RunAgain() is { } failure) throw new NodeRefusedException($"the restart has failed: {failure}");
        }
    }

    /// <summary>Returns the exit code, or null if the node has stopped to start again.</summary>
    private async Task<int?> RunUntilRestartAsync(
        PreparedStart start, InvocationConfiguration console, StopSignals signals, StopWait stopWait, EnvironmentFile environment,
        Lazy<Task> parentAsked)
    {
        var loaded = start.Settings;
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
            var host = new NodeHost(loaded, output, logs)
            {
                OwnsProcess = true, BringsArchive = start.BringsArchive, HasMadeSecrets = start.HasMadeSecrets,
            };
            var nodeLog = logs.CreateLogger("node");
            int code;
            await using (host.ConfigureAwait(false))
            {
                host.Health.Restart = new SelfRestart(
                    () => environment.ProblemOfRestart ?? ProblemOfRunningAgain(loaded, host),
                    () => NextProgram.TryAsync(StoredTopology.In(loaded.Settings.DataDir)!.RequiredLevel),
                    () => restart.TrySetResult());
                host.Health.AdviceSources.Enqueue(() => environment.AdviceFor(loaded.Settings.NodeName));
                host.StartVerb = new VerbProcess(host, hasLocalAccess: start.Folder.IsMember).Start;
                Guide(host, start);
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

    /// <summary>Each node gets its own values as a file too, so that `cluster start --data FOLDER` brings one back.</summary>
    private async Task<LocalPlan> PlanAsync(int count)
    {
        var given = SettingsLoader.Peek(SettingsLoader.LayersOf(Request.Files, Request.Definitions, Request.Data));
        if (Request is not { Listen: null, Token: null, Authority: null } || SecretsFolder.NamedBy(given) is not null)
            throw new NodeRefusedException($"--nodes runs on loopback: it goes with none of --listen, --join, {TokenSource.Variable}, "
                + $"--authority and {SecretSection.SecretsDir.Key}");
        var plan = LocalPlan.Create(count, Request.Definitions, Request.Data, Request.Files);
        string root = Path.GetDirectoryName(plan.Nodes[0].Folder)!;
        if (ShardFolders.AreIn(root) && !ShardFolders.AreIn(plan.Nodes[0].Folder))
            throw new NodeRefusedException($"{root} has the cluster of a start without --nodes. Repeat that, or use another --data");
        DurableFolder.Ensure(CurrentPlatform.Files, root); // The archive's folder may be inside it.
        if (!plan.Nodes.Any(node => ShardFolders.AreIn(node.Folder)))
            await EarlierCluster.RefuseIfArchivedAsync(ArchiveTarget.Read(given), mayJoin: false).ConfigureAwait(false);
        foreach (var node in plan.Nodes) new StartFolder(node.Folder).WriteNode(node.Own);
        return plan with { Greeting = StartGuide.ForLoopback };
    }

    private async Task<int> RunSeveralAsync(int count, InvocationConfiguration console)
    {
        var plan = await PlanAsync(count).ConfigureAwait(false);
        using var signals = new StopSignals(HangUp.Stops);
        using var output = new ServerOutput(console.Output, console.Error);
        using var errors = new ServerOutput(console.Error, console.Error);
        await using var cluster = new LocalCluster(plan, output, errors);
        return await cluster.RunAsync(signals.WhenAskedAsync()).ConfigureAwait(false);
    }
}
