using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Platform.Threading;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Upkeep;

/// <summary>
/// Removes the owners that have a head from a set, while the shard goes on. Comes back to the shard as a message.
/// Invariant (S33): unless it fails, no owner that is left has a head, or can ever get one. A head that exists at the end of the scan was
/// either unchanged throughout, and so is scanned, or is in a record since its beginning, as after a RENAME.
/// </summary>
/// <param name="owners">Each had a committed page before <paramref name="begin"/> was read.</param>
/// <param name="begin">The commit LSN before the scan.</param>
internal sealed class HeadSearch(ShardStore store, HashSet<PageOwner> owners, Lsn begin, IShardMailbox mailbox) : IBlockingWork, IShardEvent
{
    private byte[] _key = new byte[256];

    /// <summary>Why a head may have been missed, or null.</summary>
    public string? Failure { get; private set; }

    public void Run()
    {
        try
        {
            Failure = !TryScan() ? "a head has moved" : !TryReadLog() ? "a record is not committed yet" : null;
        }
        catch (Exception e) when (e is StorageException or IOException or InvalidOperationException or OutOfMemoryException)
        {
            Failure = e.Message;
        }

        mailbox.Post(this);
    }

    private bool TryScan()
    {
        Span<byte> head = stackalloc byte[PageRange.HeadBytes];
        foreach (var place in store.Directory.AllLocations())
        {
            if (!KeyTags.HasPages(place.Tag)) continue;
            var outcome = store.ReadKey(place, _key, out int length);
            if (length > _key.Length) outcome = store.ReadKey(place, _key = new byte[length], out length);
            if (outcome == ValueReadOutcome.Copied) outcome = store.ReadFromDisk(place, _key.AsSpan(0, length), head);
            if (outcome != ValueReadOutcome.Copied) return false;
            owners.Remove(PageRange.OfHead(head).Owner);
        }

        return true;
    }

    private bool TryReadLog()
    {
        var end = store.Committing;
        using var reader = store.ReadCommitted(begin);
        while (reader.Position < end)
        {
            if (!reader.MoveNext()) return false;
            if (reader.Current.Kind != RecordKind.Keys) continue;
            for (var rest = reader.Current.Payload; !rest.IsEmpty;)
            {
                if (!KeyOperationView.TryParse(rest, out var operation)) throw new InvalidOperationException("a record is malformed");
                if (operation.Kind == KeyOperationKind.Put && KeyTags.HasPages(operation.Tag))
                    owners.Remove(PageRange.OfHead(operation.Value).Owner);
                rest = rest[operation.Length..];
            }
        }

        return true;
    }
}
