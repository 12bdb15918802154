using System.Globalization;
using Cluster.Sqlite.Daemon.Service;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Verbs.Output;

/// <summary>
/// The log of a node or replicator: "2026-01-31T12:00:00.000Z info  node: text", and an exception in further lines.
/// An unread log never blocks. It reports how many lines it has dropped before the next one that fits.
/// </summary>
/// <param name="json">Writes objects with Litestream's fields time, level, msg and db.</param>
internal sealed class LineLog(ServerOutput output, LogLevel least, bool json = false) : ILoggerProvider
{
    private static readonly string[] Levels = ["trace", "debug", "info", "warn", "error", "fatal"];

    private int _dropped;

    /// <summary>A node's objects have its name, the source and the message's named fields in place of db.</summary>
    public string? Node { get; init; }

    /// <summary>Kestrel would log every connection.</summary>
    public static LogLevel LevelOf(string source, LogLevel least) =>
        source.StartsWith("Microsoft", StringComparison.Ordinal) && least < LogLevel.Warning ? LogLevel.Warning : least;

    public ILogger CreateLogger(string categoryName) => new Source(this, categoryName, LevelOf(categoryName, least));

    public void Dispose() => output.Dispose();

    private void Write(string line)
    {
        int dropped = Interlocked.Exchange(ref _dropped, 0);
        if (dropped > 0) line = LineOf(LogLevel.Warning, "log", $"{dropped} lines were dropped, because the log was not read") + line;
        if (!output.TryWrite(line)) Interlocked.Add(ref _dropped, dropped + 1);
    }

    private string LineOf(LogLevel level, string source, string text, Exception? cause = null, object? fields = null)
    {
        string time = $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.fffZ}", label = Levels[(int)level];
        string trace = cause is null ? "" : $"\n{cause}".ReplaceLineEndings("\n    ");
        text = text.ReplaceLineEndings(" ") + trace;
        return json ? JsonOf(time, label, source, text, fields) : $"{time} {label,-5} {source}: {text}\n";
    }

    private string JsonOf(string time, string level, string source, string text, object? state)
    {
        var line = new JsonLine(time, level.ToUpperInvariant(), text);
        var fields = state as IReadOnlyList<KeyValuePair<string, object?>> ?? [];
        if (Node is not null) line = line with { Node = Node, Source = source, Fields = NamedFields(fields) };
        else if (fields is [{ Key: "Path", Value: string path }, ..]) line = line with { Db = path };
        return GoJson.Format(line) + "\n";
    }

    /// <summary>Leaves out the template and Akka's numbered fields.</summary>
    private static Dictionary<string, object?> NamedFields(IReadOnlyList<KeyValuePair<string, object?>> fields)
    {
        var named = new Dictionary<string, object?>();
        foreach (var (name, value) in fields.Where(field => char.IsLetter(field.Key.FirstOrDefault())))
        {
            bool isJson = value is null or bool or int or long or DateTime || (value is double number && double.IsFinite(number));
            named[name] = isJson ? value : Convert.ToString(value, CultureInfo.InvariantCulture);
        }

        return named;
    }

    private sealed record JsonLine(
        string Time, string Level, string Msg, string? Db = null, string? Node = null, string? Source = null,
        Dictionary<string, object?>? Fields = null);

    private sealed class Source(LineLog log, string name, LogLevel least) : ILogger
    {
        public bool IsEnabled(LogLevel level) => level >= least && level != LogLevel.None;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(level)) log.Write(log.LineOf(level, name, formatter(state, exception), exception, state));
        }
    }
}
