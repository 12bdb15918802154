using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

namespace Cluster.Node.Hosting;

/// <summary>The log of a process: one line per event on stderr, with time, level and source.</summary>
internal static class NodeLog
{
    public static ILoggerFactory Create(string akkaLevel)
    {
        var least = akkaLevel.ToUpperInvariant() switch
        {
            "DEBUG" => LogLevel.Debug,
            "INFO" => LogLevel.Information,
            "WARNING" => LogLevel.Warning,
            "ERROR" => LogLevel.Error,
            _ => LogLevel.None,
        };
        var filters = new LoggerFilterOptions { MinLevel = least }
            .AddFilter("Microsoft", least > LogLevel.Warning ? least : LogLevel.Warning);

        // LoggerFactory.Create would build a service container: a tenth of a node's start.
        var factory = new LoggerFactory([], filters);
        factory.AddProvider(new ConsoleLoggerProvider(new ConsoleOptions(), [new LineFormatter()]));
        return factory;
    }

    private sealed class ConsoleOptions : IOptionsMonitor<ConsoleLoggerOptions>
    {
        public ConsoleLoggerOptions CurrentValue { get; } = new()
        {
            LogToStandardErrorThreshold = LogLevel.Trace,
            // An unread log must not block the node. The logger later reports how many lines it dropped.
            QueueFullMode = ConsoleLoggerQueueFullMode.DropWrite,
            MaxQueueLength = 10_000,
            FormatterName = LineFormatter.FormatterName,
        };

        public ConsoleLoggerOptions Get(string? name) => CurrentValue;

        public IDisposable? OnChange(Action<ConsoleLoggerOptions, string?> listener) => null;
    }

    /// <summary>"2026-01-31T12:00:00.000Z info  node: text", and an exception in further lines.</summary>
    private sealed class LineFormatter() : ConsoleFormatter(FormatterName)
    {
        public const string FormatterName = "line";

        public override void Write<TState>(in LogEntry<TState> entry, IExternalScopeProvider? scopes, TextWriter to)
        {
            to.Write(
                TimeProvider.System.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.fffZ", System.Globalization.CultureInfo.InvariantCulture));
            to.Write(' ');
            to.Write(Label(entry.LogLevel));
            to.Write(' ');
            to.Write(entry.Category);
            to.Write(": ");
            to.WriteLine(entry.Formatter(entry.State, entry.Exception).ReplaceLineEndings(" "));
            if (entry.Exception is not null) to.WriteLine("    " + entry.Exception.ToString().ReplaceLineEndings("\n    "));
        }

        private static string Label(LogLevel level) => level switch
        {
            LogLevel.Trace => "trace",
            LogLevel.Debug => "debug",
            LogLevel.Information => "info ",
            LogLevel.Warning => "warn ",
            LogLevel.Error => "error",
            _ => "fatal",
        };
    }
}
