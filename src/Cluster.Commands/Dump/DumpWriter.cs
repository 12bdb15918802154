using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.Json;
using Cluster.Commands.SortedSets;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Dump;

/// <summary>Receives a payload, which is valid only during the call.</summary>
internal delegate void DumpPartHandler(ReadOnlySpan<byte> payload);

/// <summary>Writes a stored key as a payload of DUMP.</summary>
internal sealed class DumpWriter
{
    /// <summary>The cursor of a hash table is that of a scan, and in these low bits a place within the bucket.</summary>
    private const int BucketBits = 24;

    private readonly Keyspace _keys;
    private readonly ValueEncoder _to;
    private readonly long _bytesMax;
    private long _cursor;

    private DumpWriter(Keyspace keys, DumpPartHandler? earlierParts, long cursor, long bytesMax) =>
        (_keys, _to, _cursor, _bytesMax) = (keys, new ValueEncoder(keys, earlierParts), cursor, bytesMax);

    /// <summary>The key must exist. The result is valid until the command ends.</summary>
    /// <param name="earlierParts">
    /// If given, a large collection is cut into parts for RESTORE with APPEND. It gets all but the last, which is the result.
    /// </param>
    public static ReadOnlySpan<byte> Write(Keyspace keys, scoped ReadOnlySpan<byte> key, DumpPartHandler? earlierParts = null)
    {
        var writer = new DumpWriter(keys, earlierParts, cursor: 0, earlierParts is null ? ReplyBuffer.ReadBytesMax : long.MaxValue);
        if (writer.TryWriteAll(key, isForRedis: earlierParts is null)) return writer._to.EndPayload();
        throw new CommandLimitException("ERR the payload is larger than 128 MiB: `cluster export` writes keys of any size");
    }

    /// <summary>About that many bytes from a cursor on, which holds only while the key is unchanged. 0 is the start and the end.</summary>
    internal static ReadOnlySpan<byte> WritePart(Keyspace keys, scoped ReadOnlySpan<byte> key, scoped ref long cursor, long bytes)
    {
        var writer = new DumpWriter(keys, earlierParts: null, cursor, bytes);
        cursor = writer.TryWriteAll(key, isForRedis: false) ? 0 : writer._cursor;
        return writer._to.EndPayload();
    }

    /// <summary>Moves the cursor past an element, unless that belongs to the next part.</summary>
    private bool Takes(long bytes)
    {
        if (_to.Elements > 0 && _to.Bytes + bytes > _bytesMax) return false;
        _cursor++;
        return true;
    }

    private bool TryWriteAll(ReadOnlySpan<byte> key, bool isForRedis)
    {
        var type = _keys.Find(key).Type;
        if (type == KeyType.String)
        {
            _to.Element(_keys.ReadString(key).Span);
            return true;
        }

        var collection = _keys.Open(key, type)!;
        if (type == KeyType.Stream) return TryWriteStream(new StoredStream(_keys, collection), isForRedis);
        _to.Begin(DumpTypes.For(type, type == KeyType.Hash && collection.Expiries.Any));
        if (type == KeyType.Json)
        {
            _to.Element(StoredJson.TextOf(_keys, collection));
            return true;
        }

        return type == KeyType.List ? TryWriteList(collection.Tree)
            : type == KeyType.SortedSet ? TryWriteSorted(new SortedSet(_keys, collection))
            : TryWriteTable(collection);
    }

    private bool TryWriteList(Tree list)
    {
        foreach (var entry in list.Read(Math.Min(_cursor, list.Count)))
        {
            if (!Takes(entry.ValueLength)) return false;
            _to.Element(entry.Value);
        }

        return true;
    }

    private bool TryWriteSorted(SortedSet set)
    {
        Span<byte> score = stackalloc byte[sizeof(double)];
        foreach (var element in set.Read(Math.Min(_cursor, set.Count), set.Count))
        {
            if (!Takes(element.Member.Length)) return false;
            BinaryPrimitives.WriteDoubleLittleEndian(score, element.Score);
            _to.Element(element.Member, score);
        }

        return true;
    }

    private bool TryWriteTable(Collection collection)
    {
        do
        {
            var bucket = collection.Table.Scan((ulong)_cursor >> BucketBits, count: 1);
            for (long skipped = _cursor & ((1 << BucketBits) - 1); bucket.MoveNext();)
            {
                var entry = bucket.Current;
                if (skipped-- > 0) continue;
                if (!Takes(entry.Key.Length + entry.ValueLength)) return false;
                long expiresAt = _to.Type.HasFieldTimes() ? DumpFormat.MillisOf(_keys, collection.Expiries.Of(entry.Key)) : 0;
                _to.Element(entry.Key, entry.Value, expiresAt);
            }

            _cursor = (long)bucket.Cursor << BucketBits;
        }
        while (_cursor != 0);
        return true;
    }

    /// <summary>The cursor counts the entries, and then the groups, consumers, pending entries and idempotent IDs, in order.</summary>
    private bool TryWriteStream(StoredStream stream, bool isForRedis)
    {
        bool isPlain = stream.Groups.Count == 0 && stream.EntriesAdded == stream.Length && stream.MaxDeletedId == StreamId.Zero;
        _to.Begin(HasOptions(stream) ? DumpType.StreamWithReleases
            : !isForRedis ? DumpType.Stream
            : isPlain ? DumpType.StreamWithoutCounters : DumpType.StreamWithoutActiveTimes);
        _to.Producers(stream.Producers);
        foreach (var entry in stream.Entries.Read(Math.Min(_cursor, stream.Length)))
        {
            if (!Takes(entry.ValueLength)) return false;
            _to.Entry(StoredStream.IdOf(entry), entry.Value);
        }

        _to.Counters(new StreamCounters(stream.LastId, stream.MaxDeletedId, stream.EntriesAdded));
        long end = stream.Length;
        foreach (var entry in stream.Groups)
        {
            long start = end;
            var group = new ConsumerGroup(stream, entry);
            if ((end += 1 + group.Consumers.Count + group.Pending.Count) > _cursor && !TryWriteGroup(group, start)) return false;
        }

        var ids = new IdempotentIds(stream);
        foreach (var entry in ids.Stored.Skip(_cursor - end))
        {
            if (IdempotentIds.Read(entry.Key) is var id && !ids.HasExpired(id.Entry)) _to.Idempotent(id);
            if (!Passes()) return false;
        }

        return true;
    }

    /// <summary>Only Redis 8.8 reads the type that holds them, so no other stream gets it.</summary>
    private static bool HasOptions(StoredStream stream)
    {
        foreach (var entry in stream.Groups)
            if (new ConsumerGroup(stream, entry).Order.Released.Count > 0) return true;
        return stream.HasProducers;
    }

    private bool TryWriteGroup(ConsumerGroup group, long place)
    {
        _to.Group(group.Name, group.LastId, group.EntriesRead);
        if (place++ == _cursor && !Passes()) return false;
        foreach (var entry in group.Consumers)
        {
            var consumer = Consumer.Of(entry);
            var owned = group.PendingOf(consumer);
            long start = place;
            if ((place += 1 + owned.Count) <= _cursor) continue;
            _to.Consumer(OwnedRange.NameOf(entry), consumer.SeenAt, consumer.ActiveAt);
            if (start == _cursor && !Passes()) return false;
            foreach (var item in owned.Skip(_cursor - start - 1))
            {
                var pending = group.GetPending(OwnedRange.IdOf(item));
                _to.Pending(OwnedRange.IdOf(item), pending.DeliveredAt, pending.Deliveries);
                if (!Passes()) return false;
            }
        }

        foreach (var item in group.Order.Released.Skip(_cursor - place))
        {
            var id = DeliveryOrder.IdOf(item);
            _to.Released(id, group.GetPending(id).Deliveries);
            if (!Passes()) return false;
        }

        return true;
    }

    /// <summary>It asks for room after an item, so that a part which repeats long names still advances.</summary>
    private bool Passes()
    {
        _cursor++;
        return _to.Bytes <= _bytesMax;
    }
}
