using Cluster.Shards.Batches;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Reading;

/// <summary>A value on disk, or a scan, which must be read on a blocking thread.</summary>
/// <param name="Pin">Pins the value's location. A later lookup could find a newer value, even from the same connection.</param>
/// <param name="Now">The time of a scan, µs since 1970.</param>
/// <param name="Page">The keys of a scan.</param>
internal readonly record struct ColdValue(int Command, ValueLocation Location, ValuePin? Pin, long Now = 0, ScanPage? Page = null)
{
    /// <summary>Where the command's database was at the lookup.</summary>
    public int Space { get; init; }

    /// <summary>Set in place of the location for a string that has pages.</summary>
    public ColdString? Text { get; init; }

    public static ColdValue Of(ShardStore store, int command, ValueLocation location) => new(command, location, store.Pin(location));

    public static void Release(IEnumerable<ColdValue> values)
    {
        foreach (var value in values)
        {
            value.Pin?.Dispose();
            value.Page?.Dispose();
            value.Text?.Dispose();
        }
    }
}
