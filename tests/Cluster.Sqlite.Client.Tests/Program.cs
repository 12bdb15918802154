namespace Cluster.Sqlite.Client.Tests;

/// <summary>For tests that need a process of their own.</summary>
internal static class Program
{
    private static int Main(string[] args)
    {
        if (args is not [nameof(WriteLockTests.Starve), var database]) return RandomCalls.Compare(args);
        WriteLockTests.Starve(database);
        return 0;
    }
}
