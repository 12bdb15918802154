using Cluster.Archive.Restore;

namespace Cluster.Node.Verbs.Finding;

/// <summary>A moment for which the planner of restores has a plan.</summary>
/// <param name="Time">µs since 1970.</param>
internal sealed record RestorableMoment(long Time, IfUncertain Choice)
{
    public string ChoiceOption => Choice == IfUncertain.Refuse ? "" : $" --if-uncertain {Choice.ToString().ToLowerInvariant()}";
}

/// <summary>How to take back the mistake. Invariant: each time in it has been planned like a restore, and that plan is possible.</summary>
internal sealed record FindAdvice
{
    /// <summary>A running cluster archives the time of all shards within about two seconds of a change.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>The periods that can be restored, ascending.</summary>
    public IReadOnlyList<RestoreRange> Windows { get; private init; } = [];

    /// <summary>The changes that it is about, oldest first.</summary>
    public List<FoundChange> Mistake { get; private init; } = [];

    /// <summary>The latest one before the mistake; null if there is none.</summary>
    public RestorableMoment? Before { get; private init; }

    /// <summary>The end of the mistake; null unless that and the microsecond before the mistake can be restored.</summary>
    public RestorableMoment? Until { get; private init; }

    /// <summary>The options with which an undo names the data.</summary>
    public string Data { get; private init; } = "";

    public long Since => Mistake[0].First.Time;

    public static async Task<FindAdvice> OfAsync(
        Finder finder, List<FoundChange> changes, RestorePlanSession planning, Action<string> waiting, CancellationToken cancellation)
    {
        if (changes.Count == 0) return new();
        var newest = RestoreRequest.AtTime(changes.Max(change => change.Until));
        await planning.PlanSoonAsync(newest, Patience, _ => waiting("waiting until all shards are archived up to the last change"),
            cancellation).ConfigureAwait(false);
        var windows = (await planning.PlanAsync(RestoreRequest.Latest, exact: false, cancellation).ConfigureAwait(false)).Windows;

        var mistake = changes[finder.Mistake(changes)];
        long justBefore = mistake[0].First.Time - 1;
        bool isUncertain = mistake.Exists(change => change.First.Earliest is not null);
        var choice = isUncertain ? IfUncertain.Earlier
            : await planning.HasFrozenStampsAsync(justBefore, cancellation).ConfigureAwait(false) ? IfUncertain.Stamped
            : IfUncertain.Refuse;
        var before = await TryAsync(justBefore, choice).ConfigureAwait(false);

        // With the choice "earlier", the end of the span might come before the change.
        long end = mistake.Max(change => change.Until);
        var until = before is null || isUncertain ? null : await TryAsync(end, choice).ConfigureAwait(false);
        before ??= await TryAsync(justBefore, IfUncertain.Earlier).ConfigureAwait(false);
        foreach (var window in windows.Where(window => window.Through < justBefore).Reverse())
            before ??= await TryAsync(window.Through, choice).ConfigureAwait(false);
        return new() { Windows = windows, Mistake = mistake, Before = before, Until = until, Data = finder.UndoOptions(mistake[^1]) };

        async Task<RestorableMoment?> TryAsync(long time, IfUncertain ifUncertain)
        {
            var request = RestoreRequest.AtTime(time) with { IfUncertain = ifUncertain };
            return (await planning.PlanAsync(request, cancellation).ConfigureAwait(false)).IsPossible ? new(time, ifUncertain) : null;
        }
    }

    public bool CanRestore(long time) => Windows.Any(window => window.From <= time && time <= window.Through);
}
