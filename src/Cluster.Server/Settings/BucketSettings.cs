namespace Cluster.Server.Settings;

/// <summary>The section cluster.buckets.</summary>
internal sealed record BucketSettings(long ChangeBytes, int ChangeDocumentBytes, TimeSpan ExpiryInterval)
{
    public static BucketSettings Read(SettingsReader reader) => new(
        reader.Size("cluster.buckets.retained-changes", 0, 1L << 40),
        (int)reader.Size("cluster.buckets.change-document-size", 0, 16 << 20),
        reader.Duration("cluster.buckets.expiry-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1)));
}
