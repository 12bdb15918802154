using Cluster.Storage.Keys.Pages;

namespace Cluster.Storage.Memory;

/// <summary>The process's cache of values, as reports see it.</summary>
internal static class ValueCache
{
    public static long Bytes => CollectionCache.OfProcess.Bytes;
}
