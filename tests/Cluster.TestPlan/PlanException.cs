namespace Cluster.TestPlan;

/// <summary>A fault of the checkout or of the arguments, with a message that says what to do.</summary>
internal sealed class PlanException(string message) : Exception(message);
