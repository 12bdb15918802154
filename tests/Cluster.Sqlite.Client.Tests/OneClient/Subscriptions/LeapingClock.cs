namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

internal sealed class LeapingClock : TimeProvider
{
    private long _leaps;

    public void Leap(TimeSpan time) => Interlocked.Add(ref _leaps, (long)(time.TotalSeconds * TimestampFrequency));

    public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Read(ref _leaps);
}
