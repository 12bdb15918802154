using Cluster.Storage.Diagnostics;
using Cluster.TestSupport.Storage;

namespace Cluster.Archive.Tests.Restore;

/// <summary>Crashes at the n-th step of a restore or a standby.</summary>
internal sealed class CrashAt(int count) : ICrashPoints
{
    private int _left = count;

    public string Last { get; private set; } = "";

    public void Reached(string name)
    {
        // The other points belong to the log and are reached on writer threads.
        if (!(name.StartsWith("restore", StringComparison.Ordinal) || name.StartsWith("node.state", StringComparison.Ordinal)
            || name.StartsWith("folder", StringComparison.Ordinal)) || Interlocked.Decrement(ref _left) != 0)
            return;
        Last = name;
        throw new SimulatedCrashException(name);
    }
}
