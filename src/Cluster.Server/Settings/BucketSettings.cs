namespace Cluster.Server.Settings;

/// <summary>The section cluster.buckets.</summary>
internal sealed record BucketSettings(long ChangeBytes, TimeSpan ExpiryInterval)
{
    public static BucketSettings Read(SettingsReader reader) => new(
        reader.Size("cluster.buckets.retained-changes", 0, 1L << 40),
        reader.Duration("cluster.buckets.expiry-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1)));
}
