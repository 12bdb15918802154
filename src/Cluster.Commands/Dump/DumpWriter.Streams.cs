using System.Buffers.Binary;

namespace Cluster.Commands;

// A stream is its nodes, its counters and its groups. A node is the ID that its entries are relative to, and a listpack. That begins with
// the numbers of live and deleted entries and with the fields that entries may share. A group lists its pending entries with their
// deliveries, and then its consumers with the IDs that they own.
public sealed partial class DumpWriter
{
    private const int NodeBytesAim = 4096;

    private void WriteStream(StoredStream stream)
    {
        var pack = new ListpackWriter(_keys.RentBuffer());
        long partStart = 0;
        for (long rank = 0; rank < stream.Length; _count++)
        {
            if (IsPartFull(rank - partStart))
            {
                WriteCounters(stream, rank - partStart, StoredStream.IdOf(stream.Entries.At(rank - 1)), groups: 0);
                EndPart();
                partStart = rank;
            }

            rank += WriteNode(stream.Entries.Read(rank, StoredStream.BlockEntries), pack);
        }

        bool isWhole = _earlierParts is null
            || stream.Groups.Count + stream.Consumers.Count + stream.PendingByGroup.Count <= PartElementsMax;
        WriteCounters(stream, stream.Length - partStart, stream.LastId, isWhole ? stream.Groups.Count : 0);
        foreach (var entry in stream.Groups)
        {
            var group = new ConsumerGroup(stream, entry);
            if (isWhole) WriteGroup(group, group.Consumers, skipped: 0, most: long.MaxValue);
            else WriteGroupInParts(stream, group);
        }
    }

    /// <summary>Returns how many of the entries it has taken.</summary>
    private int WriteNode(Tree.Enumerator entries, ListpackWriter pack)
    {
        int count = 0, bytes = 0;
        for (var ahead = entries; bytes < NodeBytesAim && ahead.MoveNext(); count++) bytes += ahead.Current.ValueLength;
        entries.MoveNext();
        var origin = StoredStream.IdOf(entries.Current);
        var shared = entries.Current.Value;
        pack.Begin();
        pack.Integer(count);
        pack.Integer(0);
        pack.Integer(StoredStream.CountItems(shared) / 2);
        for (int at = 0; at < shared.Length; StoredStream.ReadItem(shared, ref at)) pack.String(StoredStream.ReadItem(shared, ref at));
        pack.Integer(0);
        for (int i = 0; i < count; i++, entries.MoveNext()) WriteEntry(entries.Current, origin, shared, pack);

        _payload.AppendLength(StreamDumpReader.IdBytes);
        AppendRawId(origin);
        _payload.AppendString(pack.End());
        return count;
    }

    private void WriteEntry(Entry entry, StreamId origin, ReadOnlySpan<byte> shared, ListpackWriter pack)
    {
        var items = entry.Value;
        var id = StoredStream.IdOf(entry);
        _keys.Spend(items.Length / 16);
        int fields = StoredStream.CountItems(items) / 2;
        bool hasSameFields = HaveSameFields(items, shared);
        pack.Integer(hasSameFields ? StreamDumpReader.SameFieldsFlag : 0);
        pack.Integer((long)(id.Millis - origin.Millis));
        pack.Integer((long)(id.Sequence - origin.Sequence));
        if (!hasSameFields) pack.Integer(fields);
        for (int at = 0; at < items.Length;)
        {
            var field = StoredStream.ReadItem(items, ref at);
            if (!hasSameFields) pack.String(field);
            pack.String(StoredStream.ReadItem(items, ref at));
        }

        pack.Integer(hasSameFields ? 3 + fields : 4 + 2 * fields);
    }

    private static bool HaveSameFields(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        int l = 0, r = 0;
        for (; l < left.Length && r < right.Length; StoredStream.ReadItem(left, ref l), StoredStream.ReadItem(right, ref r))
            if (!StoredStream.ReadItem(left, ref l).SequenceEqual(StoredStream.ReadItem(right, ref r))) return false;
        return l == left.Length && r == right.Length;
    }

    private void WriteCounters(StoredStream stream, long entries, StreamId last, long groups)
    {
        _payload.AppendLength((ulong)entries);
        AppendId(last);
        AppendId(stream.FirstId);
        AppendId(stream.MaxDeletedId);
        _payload.AppendLength((ulong)stream.EntriesAdded);
        _payload.AppendLength((ulong)groups);
    }

    private void WriteGroupInParts(StoredStream stream, ConsumerGroup group)
    {
        var consumers = group.Consumers;
        WritePart(stream, group, consumers.Take(0), skipped: 0);
        for (long i = 0; i < consumers.Count; i++)
        {
            long pending = group.PendingOf(Consumer.Of(consumers.Tree.At(consumers.Start + i))).Count;
            for (long skipped = 0; skipped == 0 || skipped < pending; skipped += PartElementsMax)
                WritePart(stream, group, consumers with { Start = consumers.Start + i, Count = 1 }, skipped);
        }
    }

    private void WritePart(StoredStream stream, ConsumerGroup group, OwnedRange consumers, long skipped)
    {
        EndPart();
        WriteCounters(stream, entries: 0, stream.LastId, groups: 1);
        WriteGroup(group, consumers, skipped, PartElementsMax);
    }

    /// <summary>Writes those consumers, each with a range of its pending entries.</summary>
    private void WriteGroup(ConsumerGroup group, OwnedRange consumers, long skipped, long most)
    {
        _payload.AppendString(group.Name);
        AppendId(group.LastId);
        _payload.AppendLength((ulong)group.EntriesRead);
        long total = 0;
        foreach (var consumer in consumers) total += PendingOf(group, consumer, skipped, most).Count;
        _payload.AppendLength((ulong)total);
        foreach (var consumer in consumers)
        {
            foreach (var entry in PendingOf(group, consumer, skipped, most))
            {
                var pending = group.GetPending(OwnedRange.IdOf(entry));
                AppendRawId(OwnedRange.IdOf(entry));
                _payload.AppendInteger(pending.DeliveredAt, sizeof(long));
                _payload.AppendLength((ulong)pending.Deliveries);
            }
        }

        _payload.AppendLength((ulong)consumers.Count);
        foreach (var consumer in consumers)
        {
            var owned = PendingOf(group, consumer, skipped, most);
            _payload.AppendString(OwnedRange.NameOf(consumer));
            _payload.AppendInteger(Consumer.Of(consumer).SeenAt, sizeof(long));
            _payload.AppendInteger(Consumer.Of(consumer).ActiveAt, sizeof(long));
            _payload.AppendLength((ulong)owned.Count);
            foreach (var entry in owned) AppendRawId(OwnedRange.IdOf(entry));
        }
    }

    private static OwnedRange PendingOf(ConsumerGroup group, Entry consumer, long skipped, long most)
    {
        var all = group.PendingOf(Consumer.Of(consumer));
        return all with { Start = all.Start + skipped, Count = Math.Min(all.Count - skipped, most) };
    }

    private void AppendId(StreamId id)
    {
        _payload.AppendLength(id.Millis);
        _payload.AppendLength(id.Sequence);
    }

    private void AppendRawId(StreamId id)
    {
        BinaryPrimitives.WriteUInt64BigEndian(_payload.Reserve(sizeof(ulong)), id.Millis);
        BinaryPrimitives.WriteUInt64BigEndian(_payload.Reserve(sizeof(ulong)), id.Sequence);
    }
}
