namespace Cluster.Sqlite.Client.Tests;

/// <summary>For tests that need a process of their own.</summary>
internal static class Program
{
    private static void Main(string[] args)
    {
        if (args is not [nameof(WriteLockTests.Starve), var database]) throw new ArgumentException($"unknown: {string.Join(' ', args)}");
        WriteLockTests.Starve(database);
    }
}
