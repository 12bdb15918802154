namespace Cluster.Server.Control.Restarts;

/// <summary>What the program that runs a node gives it, so that the node can be restarted from afar.</summary>
/// <param name="Problem">Returns why the program could not be run again, or null.</param>
/// <param name="Begin">The node has its permit. May be called again.</param>
internal sealed record SelfRestart(Func<string?> Problem, Action Begin);
