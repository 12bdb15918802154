namespace Cluster.Scenarios.Harness;

/// <summary>Sleeps where a duration is part of the scenario. WaitingTests lists the files that may.</summary>
internal static class Hold
{
    public static Task ForAsync(TimeSpan time) => time > TimeSpan.Zero ? Task.Delay(time) : Task.CompletedTask;
}
