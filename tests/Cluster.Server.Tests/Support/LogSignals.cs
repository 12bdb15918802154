using Microsoft.Extensions.Logging;

namespace Cluster.Server.Tests.Support;

/// <summary>A logger whose tasks complete at the first entry of each level.</summary>
internal sealed class LogSignals : ILogger
{
    private readonly TaskCompletionSource _reported = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _warned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _informed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Informed => _informed.Task;

    public Task Warned => _warned.Task;

    public Task Reported => _reported.Task;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (logLevel == LogLevel.Error) _reported.TrySetResult();
        if (logLevel == LogLevel.Warning) _warned.TrySetResult();
        if (logLevel == LogLevel.Information) _informed.TrySetResult();
    }
}
