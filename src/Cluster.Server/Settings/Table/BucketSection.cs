using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>Buckets of documents.</summary>
internal static class BucketSection
{
    public static readonly SettingGroup Top = new();

    private static readonly SettingGroup BucketsGroup = Top.Group("buckets", """
    Buckets of documents (docs/buckets/cluster.md). Give every node the same values: those of a bucket's writer apply.
    """);

    public static readonly Setting<long> RetainedChanges = BucketsGroup.Add("retained-changes", "4MiB", Stored, Size(0, 1L << 40), """
    How much of its change stream each bucket keeps. A watcher that is further behind gets ChangeGap.
    """);

    public static readonly Setting<long> ChangeDocumentSize = BucketsGroup.Add(
        "change-document-size", "1KiB", Stored, Size(0, 16 << 20), """
    A change carries its document if that has at most this size, and otherwise only the id. 16MiB carries all.
    """);

    public static readonly Setting<TimeSpan> ExpiryInterval = BucketsGroup.Add("expiry-interval", "1m", Stored, Duration("100ms", "1d"), """
    How often expired documents are deleted. Reads return them until then.
    """);

    public static readonly Setting<int?> MaxOpen = BucketsGroup.Add("max-open", "auto", OfNode, IntegerOrAuto(1, 100_000), """
    Buckets that a node keeps open. A request for another one waits for a place. auto = 1 per 16 MiB of memory and per 32 open files.
    """);
}
