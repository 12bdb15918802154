using Cluster.Archive.Restore;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Shards.PubSub;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>
/// Follows one key through the records after a mistake. A record holds the head and the changed pages of a collection (C18), so the
/// entries that differ between their old and new versions are the elements that it has written.
/// </summary>
internal sealed class KeyTrace
{
    private readonly RestoredKeys _shard;

    /// <summary>The owner of the pages that the mistake has left. A resharding renumbers owners.</summary>
    private readonly PageOwner _firstOwner;

    /// <summary>The buckets that were written since the mistake, by their page's number.</summary>
    private Dictionary<uint, byte[]>? _buckets;

    private StoredValue? _head;

    /// <param name="shard">As the mistake has left it.</param>
    /// <param name="firstTimestamp">That of the first later record with this key.</param>
    public KeyTrace(RestoredKeys shard, ReadOnlySpan<byte> storedKey, long firstTimestamp)
    {
        _shard = shard;
        var stored = shard.Read(storedKey);
        if (stored is null) return;
        if (stored.ExpiresAt != 0 && HeldExpiry.Release(stored.ExpiresAt) <= firstTimestamp + shard.Store.ExpiryOffset) return;
        Change.WasAlive = true;
        _head = TypeOf(stored) == KeyType.String ? stored with { Bytes = [] } : stored;
        if (StoredTable.IsOfType(TypeOf(stored))) _firstOwner = StoredTable.Of(stored.Bytes, stored.Tag).Pages.Owner;
    }

    public LaterChange Change { get; } = new();

    /// <summary>Only a mark would tell some write from a whole new value. A table that keeps its pages is the same table.</summary>
    public bool MayHideReplacement { get; private set; }

    public void Replaced()
    {
        Change.IsWritten = true;
        Change.IsReplaced = true;
        _buckets = null;
    }

    public void Deleted()
    {
        // The deletion of a key that has expired is nobody's write.
        if (_head is not null) Replaced();
        _head = null;
    }

    /// <param name="head">Without the bytes of a string.</param>
    /// <param name="pages">Those of the same record. Null for a string.</param>
    public void Put(StoredValue head, RecordPages? pages)
    {
        var previous = _head;
        _head = head;
        var type = TypeOf(head);
        Change.HasNewExpiry |= previous is not null && previous.ExpiresAt != head.ExpiresAt;
        if (type == KeyType.String || (previous is not null && TypeOf(previous) != type))
        {
            Replaced();
            return;
        }

        // After a large removal the shard frees the pages in steps, each of which writes the head (C36). A client's write among them
        // still shows in the elements, or in the comparison of the values.
        Change.IsWritten |= previous is null || !Collection.HasTrash(previous.Bytes);
        MayHideReplacement |= type == KeyType.Stream;
        if (StoredTable.IsOfType(type) && !Change.IsReplaced) FollowTable(previous, head, pages!);
    }

    private static KeyType TypeOf(StoredValue value) => KeyTags.TypeOf(value.Tag);

    private static Dictionary<byte[], byte[]> EntriesOf(IEnumerable<byte[]> pages) =>
        pages.SelectMany(StoredTable.EntriesOf).ToDictionary(entry => entry.Key, entry => entry.Entry, NameComparer.Instance);

    private void FollowTable(StoredValue? previous, StoredValue head, RecordPages pages)
    {
        var old = previous is null ? StoredTable.Empty : StoredTable.Of(previous.Bytes, previous.Tag);
        var table = StoredTable.Of(head.Bytes, head.Tag);
        if (old.Pages.Buckets > 0 && table.Pages.Buckets > 0 && old.Pages.Owner.Lsn != table.Pages.Owner.Lsn)
        {
            Replaced();
            return;
        }

        MayHideReplacement |= old.Pages.Buckets == 0 || table.Pages.Buckets == 0;

        // A table that has moved into its head has lost all its buckets.
        List<(uint Number, byte[] Bytes)> written = table.Pages.Buckets > 0
            ? [.. pages.Of(table.Pages.Owner).Where(page => page.Number is >= PageRange.BucketFlag and < uint.MaxValue)]
            : [.. Enumerable.Range(0, (int)old.Pages.Buckets).Select(bucket => ((uint)bucket | PageRange.BucketFlag, Array.Empty<byte>()))];
        var before = EntriesOf(old.Pages.Buckets == 0 ? [old.Inline] : written.Select(page => OldBucket(page.Number, old)));
        var now = EntriesOf([table.Inline, .. written.Select(page => page.Bytes)]);
        foreach (var (number, bytes) in written) (_buckets ??= [])[number] = bytes;

        // The pages of a collection that was renamed onto this key are not in the record.
        if (old.Count - before.Count + now.Count != table.Count)
        {
            Replaced();
            return;
        }

        List<byte[]> set = [.. now.Keys.Where(key => IsChanged(key) || (TypeOf(head) == KeyType.Hash && pages.MayHaveRewritten(key)))];
        List<byte[]> removed = [.. before.Keys.Where(key => !now.ContainsKey(key))];
        if (set.Count > 0) (Change.SetElements ??= TouchedKeys.NewSet()).UnionWith(set);
        if (removed.Count > 0) (Change.RemovedElements ??= TouchedKeys.NewSet()).UnionWith(removed);
        Change.IsWritten |= set.Count > 0;

        bool IsChanged(byte[] key) => !before.TryGetValue(key, out byte[]? entry) || !entry.SequenceEqual(now[key]);
    }

    private byte[] OldBucket(uint number, StoredTable old)
    {
        if ((number & ~PageRange.BucketFlag) >= old.Pages.Buckets) return [];
        if (_buckets?.GetValueOrDefault(number) is { } written) return written;
        bool isFirstTable = old.Pages.Owner.Lsn == _firstOwner.Lsn;
        return (isFirstTable ? _shard.Read(new PageKey(_firstOwner, number).Span)?.Bytes : null) ?? [];
    }
}
