using System.CommandLine;
using Cluster.Server.Logging;
using Cluster.Sqlite;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Sqlite.Daemon.Service;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite replicate [DB URL]`</summary>
internal sealed class ReplicateVerb
{
    private readonly Argument<string[]> _pair = new("DB URL") { Description = "A database and its replica, in place of a configuration." };
    private readonly Option<string> _exec = new("--exec") { Description = "Runs a command and exits with it.", HelpName = "COMMAND" };
    private readonly Option<string> _socket = new("--socket") { Description = "Opens the control socket at this path.", HelpName = "PATH" };
    private readonly Option<string> _level = new("--log-level") { Description = $"One of {LogLevels.Names}.", HelpName = "LEVEL" };
    private readonly Option<bool> _restore = new("--restore-if-db-not-exists")
    {
        Description = "Also restores the missing databases of a `dir`. Others are always restored.",
    };

    private readonly Option<string[]> _supersede = new("--supersede")
    {
        Description = "Makes the file the latest state of a backup that it does not continue, if that ends at this TXID. Repeatable.",
        HelpName = "[DB=]TXID",
    };

    private readonly Option<bool> _once = new("--once") { Description = "Syncs once and exits." };
    private readonly Option<bool> _snapshot = new("--force-snapshot") { Description = "With -once: also writes a snapshot." };
    private readonly Option<bool> _retention = new("--enforce-retention") { Description = "With -once: also applies retention." };
    private readonly Command _command;
    private readonly ConfigOptions _config;

    private ReplicateVerb()
    {
        _command = new("replicate", "Replicates databases to a folder or to S3 until it is stopped.")
        {
            _pair, _exec, _socket, _level, _restore, _supersede, _once, _snapshot, _retention,
        };
        _config = new ConfigOptions(_command);
        _command.SetAction(RunAsync);
    }

    public static Command Create() => new ReplicateVerb()._command;

    private static async Task<int> ServeAsync(SqliteConfig config, ILogger log, StopSignals signals)
    {
        var command = config.Exec is null ? null : ChildCommand.Parse(config.Exec);
        var service = await ReplicationService.StartAsync(config, log, signals.Token).ConfigureAwait(false);
        int code = ExitCode.Ok;
        try
        {
            if (command is not null) code = await command.RunAsync(signals, log).ConfigureAwait(false);
            else await signals.WhenAskedAsync().ConfigureAwait(false);
        }
        finally
        {
            if (!await service.StopAsync(signals.Next).ConfigureAwait(false) && code == ExitCode.Ok) code = ExitCode.Failed;
        }

        return code;
    }

    private static void WarnOfUnusedKeys(SqliteConfig config, ILogger log)
    {
        string[] variables = ["REPLICATE_AGE_RECIPIENT", "REPLICATE_AGE_IDENTITY"];
        if (Array.Find(variables, name => Environment.GetEnvironmentVariable(name) is not null) is not { } variable) return;
        foreach (var (path, replica, _) in config.Databases.Concat(config.Folders.Select(folder => folder.Root)))
        {
            if (replica is { AgeRecipients: [], AgeIdentities: [] })
                log.LogWarning("{Path}: the replica is not encrypted. A configuration uses its age keys, not {Variable}", path, variable);
        }
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        var config = Configure(parsed);
        var streams = parsed.InvocationConfiguration;
        var output = new ServerOutput(config.LogsToStandardError ? streams.Error : streams.Output, streams.Error);
        using var lines = new LineLog(output, config.LogLevel, config.LogsJson);
        var log = lines.CreateLogger("sqlite");
        WarnOfUnusedKeys(config, log);
        using var signals = new StopSignals(HangUp.IsIgnored, survivesRepeats: true);
        try
        {
            return await (parsed.GetValue(_once) ? SyncOnceAsync(parsed, config, log, signals.Token) : ServeAsync(config, log, signals))
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (signals.Token.IsCancellationRequested)
        {
            return ExitCode.Interrupted;
        }
    }

    private SqliteConfig Configure(ParseResult parsed)
    {
        var config = parsed.GetValue(_pair) switch
        {
            null or [] => _config.Load(parsed),
            [var path] => throw new SettingsException($"must specify a replica URL for {path}"),
            [var path, var url] => new SqliteConfig
            {
                Databases = [new(SqliteConfig.ExpandPath(path), _config.ReplicaAt(parsed, url), new SqliteReplicatorOptions())],
                ReplicaOf = other => _config.ReplicaAt(parsed, other),
            },
            _ => throw new SettingsException("a database has exactly one replica; use -config for several databases"),
        };
        if (parsed.GetValue(_exec) is { } exec) config = config with { Exec = exec };
        if (parsed.GetValue(_socket) is { } socket) config = config with { SocketPath = SqliteConfig.ExpandPath(socket) };
        if (parsed.GetValue(_restore))
            config = config with { Folders = [.. config.Folders.Select(folder => folder with { RestoresAll = true })] };
        foreach (string choice in parsed.GetValue(_supersede) ?? []) config = config.Superseding(choice);

        // LOG_LEVEL may be meant for the child process, so a value that is unknown here is no error.
        var level = parsed.GetValue(_level) is { } name
            ? LogLevels.Parse(name) ?? throw new SettingsException($"-log-level: expected {LogLevels.Names}, got '{name}'")
            : LogLevels.Parse(Environment.GetEnvironmentVariable("LOG_LEVEL") ?? "");

        bool once = parsed.GetValue(_once);
        if (once && config.Exec is not null) throw new SettingsException("-once cannot be used with exec");
        if (!once && (parsed.GetValue(_snapshot) || parsed.GetValue(_retention)))
            throw new SettingsException("-force-snapshot and -enforce-retention need -once");
        if (config is { Databases: [], Folders: [] } && (once || config.SocketPath is null))
            throw new SettingsException("no databases specified in configuration");
        return config with { LogLevel = level ?? config.LogLevel };
    }

    /// <summary>One database's failure does not keep the others from being synced.</summary>
    private async Task<int> SyncOnceAsync(ParseResult parsed, SqliteConfig config, ILogger log, CancellationToken cancellation)
    {
        int code = ExitCode.Ok;
        foreach (var (path, replica, settings) in await config.DiscoverForWritingAsync(cancellation).ConfigureAwait(false))
        {
            try
            {
                var options = settings with { Logger = log, IsManual = true };
                var replicator = await SqliteReplicator.StartAsync(path, replica, options, cancellation).ConfigureAwait(false);
                try
                {
                    var status = await replicator.SyncAsync(cancellation).ConfigureAwait(false);
                    if (parsed.GetValue(_snapshot)) await replicator.SnapshotAsync(cancellation).ConfigureAwait(false);
                    if (parsed.GetValue(_retention)) await replicator.EnforceRetentionAsync(cancellation).ConfigureAwait(false);
                    log.LogInformation("{Path}: the replica has transaction {TxId}", path, status.ReplicatedTxId);
                }
                finally
                {
                    await replicator.AbortAsync().ConfigureAwait(false);
                }
            }
            catch (Exception e) when (SqliteVerb.IsOperatingError(e))
            {
                parsed.InvocationConfiguration.Error.WriteLine($"cluster: {(e.Message.Contains(path) ? "" : $"{path}: ")}{e.Message}");
                code = ExitCode.Failed;
            }
        }

        return code;
    }
}
