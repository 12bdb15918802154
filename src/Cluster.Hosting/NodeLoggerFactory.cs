using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Hosting;

/// <summary>Passes a node's log to the application's, in categories that begin with "Cluster.".</summary>
internal sealed class NodeLoggerFactory(ILoggerFactory application) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName)
    {
        // The node itself reports a listener that does not start.
        if (categoryName.StartsWith("Microsoft.Extensions.Hosting", StringComparison.Ordinal)) return NullLogger.Instance;
        var logger = application.CreateLogger($"Cluster.{categoryName.TrimStart('/').Replace('/', '.')}");
        return categoryName.StartsWith("Microsoft.", StringComparison.Ordinal) ? new WarningsOnly(logger) : logger;
    }

    public void AddProvider(ILoggerProvider provider) => application.AddProvider(provider);

    public void Dispose()
    {
        // The application owns its factory.
    }

    /// <summary>The node's Kestrel would log every probe, and a "Now listening on" that tools take for the application's.</summary>
    private sealed class WarningsOnly(ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel level) => level >= LogLevel.Warning && logger.IsEnabled(level);

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(level)) logger.Log(level, id, state, exception, formatter);
        }
    }
}
