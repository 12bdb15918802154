using Cluster.Commands.Collections;

namespace Cluster.Commands.Streams;

/// <summary>A name that a producer has given to an entry, so that it can send the entry again.</summary>
internal readonly ref struct IdempotentId(ReadOnlySpan<byte> producer, ReadOnlySpan<byte> name, StreamId entry)
{
    public ReadOnlySpan<byte> Producer { get; } = producer;

    public ReadOnlySpan<byte> Name { get; } = name;

    public StreamId Entry { get; } = entry;
}

/// <summary>
/// What XADD with IDMP remembers in an open stream (docs/formats/stream.md). An ID counts only until its time is over. Later additions
/// remove it then, so no timer is needed. The stream's limits must not change while this is used.
/// Invariant: each ID is listed three times: by its name, by its producer and by its time.
/// </summary>
internal readonly struct IdempotentIds(StoredStream stream)
{
    /// <summary>No group has this number, so these lists can share the tree of consumers.</summary>
    private const ulong Owner = 0;

    private const ulong ByName = 1, ByProducer = 2, ByTime = 3;

    /// <summary>More than one addition adds, so a backlog shrinks.</summary>
    private const int SweptAtOnce = 4;

    private readonly ByteBuffer _key = stream.Keys.RentBuffer(), _copy = stream.Keys.RentBuffer();

    /// <summary>The stored IDs, each producer's together and oldest first. <see cref="Read"/> takes them.</summary>
    public OwnedRange Stored => OwnedRange.Between(Tree, new PackedNumbers(Owner, ByProducer), new PackedNumbers(Owner, ByTime));

    public long Count => OwnedRange.Between(Tree, new PackedNumbers(Owner, ByTime, FirstMillis), new PackedNumbers(Owner + 1)).Count;

    private Tree Tree => stream.Consumers;

    /// <summary>The time of the oldest entry whose ID still counts.</summary>
    private ulong FirstMillis => (ulong)Math.Max(0, stream.Keys.NowMillis - 1000 * stream.Producers.Seconds + 1);

    public static void Clear(StoredStream stream) => OwnedRange.Of(stream.Consumers, Owner).Remove();

    /// <summary>From the key of one of the lists by producer and by time.</summary>
    public static IdempotentId Read(ReadOnlySpan<byte> key)
    {
        var head = new PackedReader(key);
        head.Number();
        bool isByTime = head.Number() == ByTime;
        var entry = isByTime ? head.Id() : default;
        int length = (int)head.Number();
        var tail = new PackedReader(head.Rest[length..]);
        if (!isByTime) entry = tail.Id();
        return new IdempotentId(head.Rest[..length], tail.Rest, entry);
    }

    public bool HasExpired(StreamId entry) => entry.Millis < FirstMillis;

    public bool TryFind(scoped ReadOnlySpan<byte> producer, scoped ReadOnlySpan<byte> name, out StreamId entry) =>
        TryFindStored(producer, name, out entry) && !HasExpired(entry);

    /// <summary>Visits the newest ID of each.</summary>
    public long CountProducers()
    {
        var (stored, count) = (Stored, 0L);
        for (long end = stored.Start + stored.Count; end > stored.Start;)
        {
            var newest = Read(_copy.Assign(Tree.At(end - 1).Key));
            if (!HasExpired(newest.Entry)) count++;
            end = Tree.RankOf(Begin(ByProducer, newest.Producer).Span, out _);
        }

        return count;
    }

    /// <summary>Replaces the producer's ID of that name. Its oldest one makes room.</summary>
    public void Add(scoped IdempotentId id)
    {
        // No change can name an entry that is gone.
        if (stream.Notes.IsOn && !stream.TryFind(id.Entry, out _)) stream.Notes.IsReplaced = true;
        stream.Notes.Begin(NoteCode.XIdmpRecord)?.AddIdempotentId(id);
        if (TryFindStored(id.Producer, id.Name, out var old)) Remove(new IdempotentId(id.Producer, id.Name, old));
        Tree.Set(KeyOf(ByName, id), new PackedNumbers(id.Entry.Millis, id.Entry.Sequence).Span);
        Tree.Set(KeyOf(ByProducer, id), default);
        Tree.Set(KeyOf(ByTime, id), default);

        // No number begins with this byte.
        var before = Begin(ByProducer, id.Producer);
        before.Append(byte.MaxValue);
        var own = OwnedRange.Between(Tree, before.Span[..^1], before.Span);
        if (own.Count > stream.Producers.IdsMax) Remove(Read(_copy.Assign(Tree.At(own.Start).Key)));
    }

    /// <summary>Removes a few whose time is over.</summary>
    public void Sweep()
    {
        var first = new PackedNumbers(Owner, ByTime);
        long expired = OwnedRange.Between(Tree, first, new PackedNumbers(Owner, ByTime, FirstMillis)).Count;
        for (long left = Math.Min(expired, SweptAtOnce); left > 0; left--)
            Remove(Read(_copy.Assign(Tree.At(Tree.RankOf(first.Span, out _)).Key)));
    }

    private bool TryFindStored(scoped ReadOnlySpan<byte> producer, scoped ReadOnlySpan<byte> name, out StreamId entry)
    {
        bool found = Tree.TryFind(KeyOf(ByName, new IdempotentId(producer, name, default)), out var stored);
        entry = found ? new PackedReader(stored.Value).Id() : default;
        return found;
    }

    private void Remove(scoped IdempotentId id)
    {
        for (ulong list = ByName; list <= ByTime; list++) Tree.Remove(KeyOf(list, id));
    }

    private ReadOnlySpan<byte> KeyOf(ulong list, scoped IdempotentId id)
    {
        Begin(list, id.Producer, id.Entry);
        if (list == ByProducer) _key.Append(new PackedNumbers(id.Entry.Millis, id.Entry.Sequence).Span);
        _key.Append(id.Name);
        return _key.Span;
    }

    /// <summary>A key up to the end of the producer's name.</summary>
    private ByteBuffer Begin(ulong list, scoped ReadOnlySpan<byte> producer, StreamId entry = default)
    {
        _key.Assign(new PackedNumbers(Owner, list).Span);
        if (list == ByTime) _key.Append(new PackedNumbers(entry.Millis, entry.Sequence).Span);
        _key.Append(new PackedNumbers((ulong)producer.Length).Span);
        _key.Append(producer);
        return _key;
    }
}
