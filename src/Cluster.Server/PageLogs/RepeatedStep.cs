using Microsoft.Extensions.Logging;

namespace Cluster.Server.PageLogs;

/// <summary>Repeats a blocking step on its own thread. A failure is logged once and is an alarm until a step succeeds.</summary>
internal sealed class RepeatedStep(string activity, ILogger log)
{
    private static readonly TimeSpan BackOffStep = TimeSpan.FromMilliseconds(50);
    private const int BackOffStepsMax = 40;

    private volatile string? _problem;
    private int _failures;

    public string? Problem => _problem;

    /// <summary>For a loop that lasts, and for work that waits for one. Either would keep its place in a bounded pool.</summary>
    public static Task OnOwnThread(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public Task Start(Action step, TimeSpan interval, CancellationToken stop) => OnOwnThread(() =>
    {
        while (!stop.WaitHandle.WaitOne(interval + BackOffStep * _failures)) TryRun(step, stop);
    });

    /// <summary>Returns the pause that the step asks for, or a growing one after a failure.</summary>
    public TimeSpan? Run(Func<TimeSpan?> step, TimeSpan interval, CancellationToken stop)
    {
        TimeSpan? pause = null;
        return TryRun(() => pause = step(), stop) ? pause : interval + BackOffStep * _failures;
    }

    public bool TryRun(Action step, CancellationToken stop)
    {
        try
        {
            step();
            _problem = null;
            _failures = 0;
            return true;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception e)
        {
            string problem = $"{activity} failed: {e.Message}";
            if (problem != _problem) log.LogWarning("{Problem}", problem);
            _problem = problem;
            _failures = Math.Min(_failures + 1, BackOffStepsMax);
            return false;
        }
    }
}
