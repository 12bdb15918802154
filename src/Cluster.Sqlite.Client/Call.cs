using System.Diagnostics;

namespace Cluster.Sqlite.Client;

/// <summary>
/// One call of the application, with its time limit. Both forms of a method share their code: unless <see cref="IsAsync"/> is set, each
/// step blocks, and the task that results has ended.
/// </summary>
/// <param name="timeoutSeconds">0 is no limit.</param>
internal sealed class Call(bool isAsync, int timeoutSeconds, CancellationToken cancellation = default)
{
    // The node gives up first. Its reply is definite, and a timeout here is not.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5), ReplyTime = TimeSpan.FromSeconds(1);

    private readonly long _start = Stopwatch.GetTimestamp();
    private int _pauseMillis;

    public bool IsAsync { get; private set; } = isAsync;

    /// <summary>The connection of its transaction. Null for the shared ones.</summary>
    public LaneConnection? Lane { get; private set; }

    /// <summary>A query stops after its first row.</summary>
    public bool IsScalar { get; init; }

    /// <summary>The provider's own question, which needs no reader's snapshot.</summary>
    public bool IsAside { get; init; }

    public CancellationToken Cancellation => cancellation;

    public bool HasTime => timeoutSeconds == 0 || Stopwatch.GetElapsedTime(_start).TotalSeconds < timeoutSeconds;

    public TimeSpan TimeLeft => Limits is var (wait, _) ? TimeSpan.FromTicks(Math.Max(0, wait.Ticks)) : Timeout.InfiniteTimeSpan;

    public TimeSpan ReplyTimeout =>
        timeoutSeconds is 0 or > int.MaxValue / 1000 ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(timeoutSeconds) + Grace;

    /// <summary>How long an attempt may wait for the write lock, and how long it may run. Null without a limit.</summary>
    public (TimeSpan Wait, TimeSpan Run)? Limits => ReplyTimeout == Timeout.InfiniteTimeSpan
        ? null
        : (TimeSpan.FromSeconds(timeoutSeconds) - Stopwatch.GetElapsedTime(_start), ReplyTimeout - ReplyTime);

    public static Call InBackground() => new(isAsync: true, ConnectionSettings.DefaultTimeoutSeconds);

    /// <summary>The rest of this call, for a thread that may block.</summary>
    public Call Blocking(LaneConnection? lane)
    {
        var rest = (Call)MemberwiseClone();
        (rest.IsAsync, rest.Lane) = (false, lane);
        return rest;
    }

    /// <summary>Before another attempt. The first pause is empty.</summary>
    public async Task PauseAsync()
    {
        if (IsAsync) await Task.Delay(_pauseMillis, cancellation).ConfigureAwait(false);
        else Thread.Sleep(_pauseMillis);
        _pauseMillis = Math.Clamp(_pauseMillis * 2, 10, 500);
    }
}
