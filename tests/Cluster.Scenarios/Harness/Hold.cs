namespace Cluster.Scenarios.Harness;

/// <summary>Waits out a fault whose duration is part of the scenario.</summary>
internal static class Hold
{
    public static async Task ForAsync(TimeSpan time)
    {
        using var timer = new PeriodicTimer(time);
        await timer.WaitForNextTickAsync();
    }
}
