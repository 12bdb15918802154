namespace Cluster.Server.Control.Restarts;

/// <summary>Runs one trial of the next program at a time. If it outlasts a request, the next one gets it. Thread-safe.</summary>
internal sealed class LatestTrial(Func<Task<TrialOutcome>> tryAsync, TimeProvider time)
{
    /// <summary>After this time the program may have been replaced again.</summary>
    private static readonly TimeSpan Validity = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RequestWait = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task<Finished>? _trial;
    private bool _isReported;

    /// <summary>Null while the trial still runs.</summary>
    /// <param name="mayReuse">A recent success counts, although an earlier request has had it. A failure never counts twice.</param>
    public async Task<TrialOutcome?> OutcomeAsync(bool mayReuse)
    {
        Task<Finished> trial;
        lock (_gate)
        {
            if (!Counts(mayReuse))
            {
                _trial = Task.Run(RunAsync);
                _isReported = false;
            }

            trial = _trial!;
        }

        await ((Task)trial).WaitAsync(RequestWait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!trial.IsCompleted) return null;
        lock (_gate) _isReported |= trial == _trial;
        return (await trial.ConfigureAwait(false)).Outcome;
    }

    private bool Counts(bool mayReuse) => _trial switch
    {
        { IsCompleted: false } => true,
        { IsCompletedSuccessfully: true, Result: var last } =>
            time.GetElapsedTime(last.At) < Validity && (!_isReported || (mayReuse && last.Outcome.Problem is null)),
        _ => false,
    };

    private async Task<Finished> RunAsync() => new(await tryAsync().ConfigureAwait(false), time.GetTimestamp());

    private sealed record Finished(TrialOutcome Outcome, long At);
}
