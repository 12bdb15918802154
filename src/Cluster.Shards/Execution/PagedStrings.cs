using Cluster.Archive.Upload;
using Cluster.Commands.Collections;
using Cluster.Commands.Strings;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Reading;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Sessions;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution;

/// <summary>GET and plain SET of strings with pages (C35), without the copies that staging makes. On the shard's actor.</summary>
/// <param name="isNewest">Whether pending keys are read too.</param>
internal readonly struct PagedStrings(ShardStore store, bool isNewest, ValueFetch? fetched = null)
{
    /// <summary>Each may cost system calls, so a worker reads a range that has more.</summary>
    private const int PartsOnActorMax = 128;

    /// <summary>A feed takes each new value from the record that wrote it.</summary>
    public static bool HasFeed(ShardStore store, bool countsEdits = true)
    {
        foreach (var slot in store.ReplicationSlots.Newest.Slots)
        {
            if (slot is not { IsValid: true, Kind: not ReplicationSlotKind.Replica, Name: not ArchiveSource.SlotName }) continue;
            if (slot.Kind == ReplicationSlotKind.Source) continue;
            if (countsEdits || slot.Kind != ReplicationSlotKind.Edits) return true;
        }

        return false;
    }

    /// <summary>Returns false if the head must be fetched.</summary>
    public bool TryReadHead(ReadOnlySpan<byte> key, in KeyLookup lookup, out StringHead head)
    {
        Span<byte> bytes = stackalloc byte[StringHead.Bytes];
        bool isRead = store.ReadWholeFromMemory(store.HashOf(key), lookup.Location, key, bytes, isNewest) == ValueReadOutcome.Copied
            || fetched?.TryCopy(lookup.Location, key, bytes) == ValueReadOutcome.Copied;
        head = isRead ? StringHead.Read(bytes) : default;
        return isRead;
    }

    /// <summary>Adds the heads on disk of the strings that the commands from that index on name.</summary>
    public void AddColdHeads(CommandBatch batch, int from, ref ValueFetch? wanted)
    {
        for (int i = from; i < batch.Count && store.MayHavePages; i++)
        {
            if (batch.Replies.IsAnswered(i) || !CommandKinds.IsRequest(batch[i].Kind)) continue;
            var key = isNewest
                ? store.Databases.KeyOf(batch[i].Database, batch.Key(i))
                : store.Databases.CommittedKeyOf(batch[i].Database, batch.Key(i));
            if (Find(key) is { Tag: StringHead.Tag } lookup && !TryReadHead(key, lookup, out _))
                (wanted ??= new ValueFetch(store)).TryAdd(lookup.Location, key);
        }
    }

    /// <summary>As <see cref="CommittedReader.TryGet"/>. No page is newer than its head (C18), so the reply waits only for that.</summary>
    public bool TryGet(CommandBatch batch, int index, ReadOnlySpan<byte> key, in KeyLookup lookup, ref List<ColdValue>? cold)
    {
        if (!TryReadHead(key, lookup, out var head))
        {
            if (store.Repair.IsLost(lookup.Location)) batch.Replies.SetError(index, ShardErrors.Damaged);
            return batch.Replies.IsAnswered(index);
        }

        if (!CommittedReader.TryReserve(batch, index, head.Length, out var to, out int offset)) return true;
        var parts = head.PartsOf(offset, to.Length, this, static (strings, page) => strings.Find(page).PageBytes);
        head.ClearHoles(offset, to);
        if (TryCopy(parts, to)) return true;
        batch.Replies.TakeBackBulk(index);
        batch.Replies.ColdBytes += to.Length;
        var text = new ColdString(store, head);
        foreach (var part in parts) text.Add(part, Find(part.Page.Span).Location);
        (cold ??= []).Add(new ColdValue(index, default, null) { Text = text });
        return true;
    }

    /// <summary>Appends what <see cref="StoredString.Put"/> would stage.</summary>
    /// <param name="old">The head that the key has now, if any.</param>
    public AppendResult AppendSet(
        Term term, long timestamp, scoped in SessionWrite session, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt,
        int pageBits, StringHead old)
    {
        const int rangeAt = PageKey.Bytes, headAt = rangeAt + PageRange.Bytes, baseAt = headAt + StringHead.Bytes;
        const int keyAt = baseAt + PageKey.Bytes;
        int length = keyAt + key.Length;
        var bytes = length <= 512 ? stackalloc byte[length] : new byte[length];
        var garbage = old.PatchesEnd == 0 ? old.Base : PageKey.MarkerOf(old.Owner);
        garbage.Span.CopyTo(bytes);
        PageRange.OfHead(old.Write(bytes[headAt..])).Write(bytes[rangeAt..]);
        var head = new StringHead(new PageOwner(store.LastLsn.Value + 1, 0), pageBits, value.Length, value.Length);
        head.Write(bytes[headAt..]);
        head.Base.Span.CopyTo(bytes[baseAt..]);
        key.CopyTo(bytes[keyAt..]);
        ReadOnlySpan<KeyOperation> operations =
        [
            new(old.PatchesEnd == 0 ? KeyOperationKind.Delete : KeyOperationKind.Put, 0, PageKey.Bytes, rangeAt, PageRange.Bytes),
            new(KeyOperationKind.Put, keyAt, key.Length, headAt, StringHead.Bytes, expiresAt, StringHead.Tag),
            new(KeyOperationKind.Put, baseAt, PageKey.Bytes, length, value.Length),
        ];
        return store.Appender.AppendKeys(term, timestamp, session, bytes, operations[(old.Owner.IsNone ? 1 : 0)..], hashes: default, value);
    }

    private KeyLookup Find(ReadOnlySpan<byte> key) => isNewest ? store.Find(key) : store.FindCommitted(key);

    private bool TryCopy(StringParts<PagedStrings> parts, Span<byte> to)
    {
        int count = 0;
        foreach (var (page, offset, at, length) in parts)
        {
            var location = Find(page).Location;
            var outcome = offset == 0
                ? store.ReadWholeFromMemory(store.HashOf(page), location, page, to.Slice(at, length), isNewest)
                : store.ReadRangeFromMemory(location, page, offset, to.Slice(at, length), out _);
            if (outcome != ValueReadOutcome.Copied || ++count > PartsOnActorMax) return false;
        }

        return true;
    }
}
