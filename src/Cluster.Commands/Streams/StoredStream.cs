using Cluster.Commands.Collections;

namespace Cluster.Commands.Streams;

/// <summary>
/// An open stream (docs/formats/stream.md): its entries, its IDs and counters, and the trees of its groups.
/// A change of an ID or counter takes effect with <see cref="Save"/>. The methods that change entries call it themselves.
/// </summary>
internal struct StoredStream
{
    /// <summary>Redis's default for the entries of one node. Approximate trimming removes only whole blocks.</summary>
    public const int BlockEntries = 100;

    /// <summary>A count of entries that cannot be derived, because entries were deleted in between.</summary>
    public const long Unknown = -1;

    private readonly Collection _collection;
    private ulong _lastNumber;

    /// <summary>The entries that are missing from the first block.</summary>
    private long _blockOffset;

    public StoredStream(Keyspace keys, Collection collection)
    {
        (Keys, _collection, Producers) = (keys, collection, ProducerState.Default);
        if (!Exists) return;
        var state = new PackedReader(collection.State);
        (LastId, MaxDeletedId, EntriesAdded) = (state.Id(), state.Id(), (long)state.Number());
        (_blockOffset, _lastNumber) = ((long)state.Number(), state.Number());
        if (!state.Rest.IsEmpty) Producers = ProducerState.Of(state.Rest);
    }

    public Keyspace Keys { get; }

    public readonly ReadOnlySpan<byte> Name => _collection.Key.Span;

    /// <summary>The highest ID that was ever added.</summary>
    public StreamId LastId { get; set; }

    /// <summary>The highest ID that XDEL has removed.</summary>
    public StreamId MaxDeletedId { get; set; }

    public long EntriesAdded { get; set; }

    public ProducerState Producers { get; set; }

    /// <summary>XADD has had IDMP or IDMPAUTO, or XCFGSET has set a limit.</summary>
    public readonly bool HasProducers => Producers != ProducerState.Default;

    public readonly bool Exists => !_collection.State.IsEmpty;

    public readonly long Length => Entries.Count;

    public readonly long Blocks => (_blockOffset + Length + BlockEntries - 1) / BlockEntries;

    /// <summary>Zero if there are no entries.</summary>
    public readonly StreamId FirstId => Length == 0 ? StreamId.Zero : IdOf(Entries.At(0));

    /// <summary>The ID of the last entry. Zero if there are none.</summary>
    public readonly StreamId TopId => Length == 0 ? StreamId.Zero : IdOf(Entries.At(Length - 1));

    public readonly Tree Entries => _collection.TreeAt(0);

    public readonly Tree Groups => _collection.TreeAt(1);

    public readonly Tree Consumers => _collection.TreeAt(2);

    public readonly Tree PendingByGroup => _collection.TreeAt(3);

    public readonly Tree PendingByConsumer => _collection.TreeAt(4);

    public readonly HashTable ConsumerNames => _collection.Table;

    public readonly CollectionNotes Notes => _collection.Notes;

    /// <summary>A missing key opens as a stream that does not exist.</summary>
    public static bool TryOpen(ref CommandCall call, int index, out StoredStream stream)
    {
        bool isStream = call.TryOpen(index, KeyType.Stream, out var collection);
        stream = isStream ? new StoredStream(call.Keys, collection) : default;
        return isStream;
    }

    public static bool TryOpenExisting(ref CommandCall call, int index, out StoredStream stream) =>
        TryOpen(ref call, index, out stream) && (stream.Exists || call.Fail("ERR no such key"u8));

    public static StreamId IdOf(Entry entry) => new PackedReader(entry.Key).Id();

    /// <summary>Appends one field or value to the bytes of an entry.</summary>
    public static void AppendItem(ByteBuffer items, ReadOnlySpan<byte> item)
    {
        items.AppendVarint(item.Length);
        items.Append(item);
    }

    /// <summary>Reads the field or value at the offset and moves past it.</summary>
    public static ReadOnlySpan<byte> ReadItem(ReadOnlySpan<byte> items, scoped ref int offset)
    {
        int length = (int)Varint.Read(items, ref offset);
        offset += length;
        return items.Slice(offset - length, length);
    }

    public static int CountItems(ReadOnlySpan<byte> items)
    {
        int count = 0;
        for (int offset = 0; offset < items.Length; count++) ReadItem(items, ref offset);
        return count;
    }

    /// <summary>Writes the ID, and the fields with their values.</summary>
    /// <param name="further">The elements that the caller adds.</param>
    public static void WriteEntry(ref RespOutput reply, scoped Entry entry, int further = 0)
    {
        var items = entry.Value;
        reply.ArrayHeader(2 + further);
        IdOf(entry).WriteTo(ref reply);
        reply.ArrayHeader(CountItems(items));
        for (int offset = 0; offset < items.Length;) reply.Bulk(ReadItem(items, ref offset));
    }

    /// <summary>Writes an array of entries. The range must lie within the stream.</summary>
    public readonly void WriteEntries(ref RespOutput reply, long rank, long count, bool backwards = false)
    {
        reply.ArrayHeader(count);
        foreach (var entry in Entries.Read(rank, count, backwards)) WriteEntry(ref reply, entry);
    }

    public readonly bool TryFind(StreamId id, out Entry entry) => Entries.TryFind(KeyOf(id).Span, out entry);

    /// <summary>The number of entries with lower IDs.</summary>
    public readonly long CountBelow(StreamId id) => id == StreamId.Zero ? 0 : CountUpTo(id.Previous);

    /// <summary>The number of entries with this ID or a lower one.</summary>
    public readonly long CountUpTo(StreamId id) => id >= LastId ? Length : Entries.RankOf(KeyOf(id).Span, out bool found) + (found ? 1 : 0);

    /// <summary>The ID must be above <see cref="LastId"/>.</summary>
    public void Add(StreamId id, ReadOnlySpan<byte> items)
    {
        Notes.Begin(NoteCode.XAdd)?.AddEntry(id, items);
        Entries.Append(KeyOf(id).Span, items);
        LastId = id;
        EntriesAdded++;
        Save();
    }

    public bool Delete(StreamId id)
    {
        if (!Entries.Remove(KeyOf(id).Span)) return false;
        Notes.Begin(NoteCode.XDel)?.Add(id);
        if (id > MaxDeletedId) MaxDeletedId = id;
        Removed(1);
        return true;
    }

    public void Remove(long rank, long count)
    {
        if (rank == 0) Notes.Begin(NoteCode.XTrim)?.Add("MAXLEN"u8).Add(Length - count);
        else if (Notes.IsOn)
        {
            foreach (var entry in Entries.Read(rank, count)) Notes.Begin(NoteCode.XDel)!.Add(IdOf(entry));
            Notes.Begin(NoteCode.XSetId)!.AddCounters(this, followsDeletes: true);
        }

        Entries.RemoveRange(rank, count);
        Removed(count);
    }

    /// <summary>How many of that many oldest entries form whole blocks. The last block is whole even if it is not full.</summary>
    public readonly long InWholeBlocks(long count) => count == Length ? count : Math.Max(0, count - (_blockOffset + count) % BlockEntries);

    /// <summary>A number for a group or consumer. It is never 0, and never used twice.</summary>
    public ulong NewNumber()
    {
        _lastNumber++;
        Save();
        return _lastNumber;
    }

    /// <summary>How many entries a reader at this ID has behind it, counting those that were trimmed, or <see cref="Unknown"/>.</summary>
    public readonly long AddedUpTo(StreamId id)
    {
        if (EntriesAdded == 0) return 0;
        if (id > LastId) return Unknown;
        if (id == LastId || Length == 0) return EntriesAdded;
        var first = FirstId;
        return id > first || MaxDeletedId >= first ? Unknown : EntriesAdded - Length + (id == first ? 1 : 0);
    }

    public readonly void Save()
    {
        var state = new PackedNumbers(
            LastId.Millis, LastId.Sequence, MaxDeletedId.Millis, MaxDeletedId.Sequence,
            (ulong)EntriesAdded, (ulong)_blockOffset, _lastNumber);
        if (HasProducers) _collection.State = [.. state.Span, .. Producers.Pack().Span];
        else _collection.State = state.Span;
    }

    /// <summary>As in Redis, a new limit makes it forget all idempotent IDs.</summary>
    public void SetProducers(ProducerState state)
    {
        if (!state.HasLimitsOf(Producers))
        {
            Notes.Begin(NoteCode.XCfgSet)?.AddLimits(state);
            IdempotentIds.Clear(this);
        }

        Producers = state;
        Save();
    }

    /// <summary>After an ID or counter was set, other than by a change of the entries.</summary>
    public readonly void SaveCounters()
    {
        Notes.Begin(NoteCode.XSetId)?.AddCounters(this, followsDeletes: false);
        Save();
    }

    private static PackedNumbers KeyOf(StreamId id) => new(id.Millis, id.Sequence);

    private void Removed(long count)
    {
        _blockOffset = Length == 0 ? 0 : (_blockOffset + count) % BlockEntries;
        Save();
    }
}
