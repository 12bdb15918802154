using Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>For tests that need a process of their own.</summary>
internal static class Program
{
    private static void Main(string[] args)
    {
        if (args is [nameof(WriteLockTests.Starve), var starved]) WriteLockTests.Starve(starved);
        else if (args is [nameof(PresenceTests.Hold), var held]) PresenceTests.Hold(held);
        else if (args is [nameof(PresenceTests.ServeTenants), var shared]) PresenceTests.ServeTenants(shared);
        else if (args is [nameof(TakeoverTests.Subscribe), var store]) TakeoverTests.Subscribe(store);
        else throw new ArgumentException($"unknown: {string.Join(' ', args)}");
    }
}
