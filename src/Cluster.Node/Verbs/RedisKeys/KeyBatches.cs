using Cluster.Server.Api.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>Cuts work into pipelines of a bounded size.</summary>
internal static class KeyBatches
{
    public const int KeysMax = 512;

    private const int BytesMax = 4 << 20;

    public static IEnumerable<List<DumpedKey>> Of(IEnumerable<DumpedKey> keys) => Of(keys, key => key.HeldBytes);

    public static IEnumerable<List<T>> Of<T>(IEnumerable<T> items, Func<T, int> bytesOf)
    {
        List<T> batch = [];
        long bytes = 0;
        foreach (var item in items)
        {
            batch.Add(item);
            bytes += bytesOf(item);
            if (batch.Count < KeysMax && bytes < BytesMax) continue;
            yield return batch;
            batch = [];
            bytes = 0;
        }

        if (batch.Count > 0) yield return batch;
    }
}
