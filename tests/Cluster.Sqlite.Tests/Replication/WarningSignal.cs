using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Tests;

internal sealed class WarningSignal : ILogger
{
    private readonly TaskCompletionSource<string> _warned = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<string> Warned => _warned.Task;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel == LogLevel.Warning) _warned.TrySetResult(formatter(state, exception));
    }
}
