namespace Cluster.TestSupport.Storage;

/// <summary>Thrown by every call that a simulated process makes after its crash.</summary>
public sealed class SimulatedCrashException(string where) : Exception($"simulated crash at {where}");
