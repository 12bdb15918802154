using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>The log of `sqlite replicate`: lines like a node's, or JSON with Litestream's fields time, level, msg and db.</summary>
internal sealed class ReplicationLog(TextWriter to, LogLevel least, bool json) : ILogger
{
    public const string Levels = "trace, debug, info, warn or error";

    private static readonly string[] Names = ["trace", "debug", "info", "warn", "error", "error"];

    public static LogLevel? LevelOf(string name) => name.Trim().ToLowerInvariant() switch
    {
        "trace" or "debug" => LogLevel.Debug,
        "info" => LogLevel.Information,
        "warn" or "warning" => LogLevel.Warning,
        "error" => LogLevel.Error,
        _ => null,
    };

    public bool IsEnabled(LogLevel logLevel) => logLevel >= least;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (!IsEnabled(logLevel)) return;
        string level = Names[(int)logLevel];
        string time = $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.fffZ}", message = formatter(state, exception).ReplaceLineEndings(" ");
        to.WriteLine(json ? JsonOf(time, level, message, state) : $"{time} {level,-5} sqlite: {message}");
    }

    private static string JsonOf(string time, string level, string message, object? state)
    {
        var line = new JsonObject { ["time"] = time, ["level"] = level.ToUpperInvariant(), ["msg"] = message };
        if (state is IReadOnlyList<KeyValuePair<string, object?>> and [{ Key: "Path", Value: string path }, ..]) line["db"] = path;
        return GoJson.Format(line);
    }
}
