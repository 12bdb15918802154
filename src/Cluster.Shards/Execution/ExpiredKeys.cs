using Cluster.Commands.Collections;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution;

internal static class ExpiredKeys
{
    /// <summary>Appends the delete of an expired key (S11). It is no client's write, so it has no stamp.</summary>
    /// <param name="head">The start of the key's value if it has pages, which are then left to the page sweep. Otherwise empty.</param>
    public static AppendResult AppendExpiry(
        this ShardStore store, Term term, long timestamp, ReadOnlySpan<byte> key, ReadOnlySpan<byte> head)
    {
        if (head.IsEmpty) return store.AppendDelete(term, timestamp, session: default, key);
        const int markerBytes = PageKey.Bytes + PageRange.Bytes;
        int length = markerBytes + key.Length;
        var bytes = length <= 512 ? stackalloc byte[length] : new byte[length];
        var range = PageRange.OfHead(head);
        PageKey.MarkerOf(range.Owner).Span.CopyTo(bytes);
        range.Write(bytes[PageKey.Bytes..]);
        key.CopyTo(bytes[markerBytes..]);
        return store.AppendKeys(term, timestamp, session: default, bytes,
        [
            new KeyOperation(KeyOperationKind.Put, 0, PageKey.Bytes, PageKey.Bytes, PageRange.Bytes),
            new KeyOperation(KeyOperationKind.Delete, markerBytes, key.Length, 0, 0),
        ]);
    }
}
