using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The section cluster.buckets.</summary>
internal sealed record BucketSettings(long ChangeBytes, int ChangeDocumentBytes, TimeSpan ExpiryInterval)
{
    public static BucketSettings Read(SettingsReader reader) => new(
        reader.Get(BucketSection.RetainedChanges), (int)reader.Get(BucketSection.ChangeDocumentSize),
        reader.Get(BucketSection.ExpiryInterval));
}
