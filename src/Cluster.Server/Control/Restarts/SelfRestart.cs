namespace Cluster.Server.Control.Restarts;

/// <summary>What the program that runs a node gives it, so that the node can be restarted from afar.</summary>
/// <param name="Problem">Returns why the program could not be run again, or null.</param>
/// <param name="TryAsync">Starts the next program beside this one, to see whether it could take over. That takes a second or more.</param>
/// <param name="Begin">The node has its permit. May be called again.</param>
internal sealed record SelfRestart(Func<string?> Problem, Func<Task<TrialOutcome>> TryAsync, Action Begin);

/// <summary>What the trial of a node's next program has shown. One of the two is null.</summary>
/// <param name="Release">Of a program that has passed.</param>
/// <param name="Problem">Why it could not take over.</param>
internal sealed record TrialOutcome(string? Release, string? Problem);
