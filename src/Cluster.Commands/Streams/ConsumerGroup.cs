using Cluster.Commands.Collections;

namespace Cluster.Commands.Streams;

/// <summary>A reader in a group. Its times are ms since 1970.</summary>
/// <param name="SeenAt">When it last tried to read or claim.</param>
/// <param name="ActiveAt">When it last got an entry to acknowledge, or <see cref="Never"/>.</param>
internal readonly record struct Consumer(ulong Number, long SeenAt, long ActiveAt)
{
    public const long Never = -1;

    public static Consumer Of(Entry entry)
    {
        var value = new PackedReader(entry.Value);
        return new Consumer(value.Number(), (long)value.Number(), (long)value.Number() - 1);
    }

    public PackedNumbers Pack() => new(Number, (ulong)SeenAt, (ulong)(ActiveAt + 1));
}

/// <summary>
/// A consumer group of an open stream. A change of its position takes effect with <see cref="Save"/>.
/// Invariant: each of its pending entries is also listed under the one consumer that owns it, unless it is released.
/// </summary>
internal ref struct ConsumerGroup
{
    private readonly StoredStream _stream;
    private readonly ulong _number;
    private ByteBuffer? _consumerKey;

    /// <summary>From an entry of <see cref="StoredStream.Groups"/>.</summary>
    public ConsumerGroup(StoredStream stream, Entry entry)
        : this(stream, entry.Key, entry.Value)
    {
    }

    private ConsumerGroup(StoredStream stream, ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> stored)
    {
        _stream = stream;
        Name = name;
        var value = new PackedReader(stored);
        (_number, LastId, EntriesRead) = (value.Number(), value.Id(), (long)value.Number() - 1);
        IsOrdered = value.OptionalNumber() != 0;
    }

    private ConsumerGroup(StoredStream stream, ReadOnlySpan<byte> name, ulong number)
    {
        (_stream, _number) = (stream, number);
        Name = name;
    }

    public ReadOnlySpan<byte> Name { get; }

    /// <summary>The last ID that was delivered.</summary>
    public StreamId LastId { get; set; }

    /// <summary>May be <see cref="StoredStream.Unknown"/>.</summary>
    public long EntriesRead { get; set; }

    /// <summary>Its <see cref="Order"/> lists the entries with owners too. Only a group that is read with CLAIM pays for that.</summary>
    public bool IsOrdered { get; private set; }

    public readonly DeliveryOrder Order => new(_stream, _number);

    public readonly OwnedRange Consumers => OwnedRange.Of(_stream.Consumers, _number);

    public readonly OwnedRange Pending => OwnedRange.Of(_stream.PendingByGroup, _number);

    /// <summary>The entries that are still to be delivered. Null if that cannot be derived.</summary>
    public readonly long? Lag
    {
        get
        {
            if (_stream.EntriesAdded == 0 || _stream.Length == 0) return 0;
            long read = CanCount && LastId >= _stream.FirstId ? EntriesRead : _stream.AddedUpTo(LastId);
            return read == StoredStream.Unknown ? null : _stream.EntriesAdded - read;
        }
    }

    /// <summary>Whether <see cref="EntriesRead"/> is known, and XDEL has removed no entry from the group's position on.</summary>
    private readonly bool CanCount => EntriesRead != StoredStream.Unknown && LastId > _stream.MaxDeletedId;

    public static bool TryFind(StoredStream stream, ReadOnlySpan<byte> name, out ConsumerGroup group)
    {
        bool found = stream.Groups.TryFind(name, out var entry);
        group = found ? new ConsumerGroup(stream, name, entry.Value) : default;
        return found;
    }

    /// <summary>The name must be new.</summary>
    public static ConsumerGroup Create(scoped ref StoredStream stream, ReadOnlySpan<byte> name, StreamId lastId, long entriesRead)
    {
        stream.Notes.Begin(NoteCode.XGroup)?.AddCreation(name, lastId);
        ulong number = stream.NewNumber();
        var group = new ConsumerGroup(stream, name, number) { LastId = lastId, EntriesRead = entriesRead };
        group.Save();
        return group;
    }

    public readonly void Save()
    {
        _stream.Notes.Begin(NoteCode.XGroup)?.AddPosition(Name, LastId, EntriesRead);
        Store();
    }

    /// <summary>The first call lists all pending entries.</summary>
    public void BeginOrder()
    {
        if (IsOrdered) return;
        foreach (var entry in Pending) Order.Add(OwnedRange.IdOf(entry), PendingEntry.Of(entry));
        IsOrdered = true;
        Store();
    }

    public void EndOrder()
    {
        if (!IsOrdered) return;
        Order.Owned.Remove();
        IsOrdered = false;
        Store();
    }

    public readonly void Destroy()
    {
        _stream.Notes.Begin(NoteCode.XGroup)?.Add("DESTROY"u8).Add(Name);
        foreach (var entry in Consumers) Forget(Consumer.Of(entry));
        Consumers.Remove();
        Pending.Remove();
        Order.All.Remove();
        _stream.Groups.Remove(Name);
    }

    /// <summary>Moves the position to the next entry. Unread entries before the stream's first one may have been trimmed.</summary>
    public void Advance(StreamId id, bool isFirstEntry)
    {
        EntriesRead = CanCount && !isFirstEntry ? EntriesRead + 1 : _stream.AddedUpTo(id);
        LastId = id;
    }

    public bool TryFindConsumer(scoped ReadOnlySpan<byte> name, out Consumer consumer)
    {
        bool found = _stream.Consumers.TryFind(ConsumerKey(name), out var entry);
        consumer = found ? Consumer.Of(entry) : default;
        return found;
    }

    /// <summary>The name must be new.</summary>
    public Consumer AddConsumer(scoped ref StoredStream stream, scoped ReadOnlySpan<byte> name)
    {
        stream.Notes.Begin(NoteCode.XGroup)?.Add("CREATECONSUMER"u8).Add(Name).Add(name);
        var consumer = new Consumer(stream.NewNumber(), stream.Keys.NowMillis, Consumer.Never);
        stream.ConsumerNames.Set(new PackedNumbers(consumer.Number).Span, name);
        SaveConsumer(name, consumer);
        return consumer;
    }

    /// <summary>Finds a consumer, or adds it and notifies that for the stream's key.</summary>
    public Consumer OpenConsumer(scoped ref StoredStream stream, scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> key)
    {
        if (TryFindConsumer(name, out var consumer)) return consumer;
        stream.Keys.Notify(KeyEvent.Stream, "xgroup-createconsumer"u8, key);
        return AddConsumer(ref stream, name);
    }

    public void SaveConsumer(scoped ReadOnlySpan<byte> name, Consumer consumer) =>
        _stream.Consumers.Set(ConsumerKey(name), consumer.Pack().Span);

    /// <summary>Records that the consumer has tried to read or claim, and whether it got entries to acknowledge.</summary>
    public void Touch(scoped ReadOnlySpan<byte> name, Consumer consumer, bool isActive)
    {
        if (_stream.Keys.Polls.TryNote(_stream.Name, consumer, isActive)) return;
        long now = _stream.Keys.NowMillis;
        var touched = consumer with { SeenAt = now, ActiveAt = isActive ? now : consumer.ActiveAt };
        if (touched != consumer) SaveConsumer(name, touched);
    }

    /// <summary>Returns how many pending entries were dropped with it.</summary>
    public long RemoveConsumer(scoped ReadOnlySpan<byte> name, Consumer consumer)
    {
        _stream.Notes.Begin(NoteCode.XGroup)?.Add("DELCONSUMER"u8).Add(Name).Add(name);
        if (IsOrdered)
            foreach (var id in PendingOf(consumer).CopyIds(_stream.Keys)) Order.Remove(id, GetPending(id));
        var pending = PendingOf(consumer);
        RemoveFromGroup(pending);
        Forget(consumer);
        _stream.Consumers.Remove(ConsumerKey(name));
        return pending.Count;
    }

    /// <summary>Empty for a released entry.</summary>
    public readonly ReadOnlySpan<byte> OwnerOf(PendingEntry pending) =>
        pending.IsReleased ? default
        : _stream.ConsumerNames.TryFind(new PackedNumbers(pending.Consumer).Span, out var entry) ? entry.Value
        : throw new InvalidDataException($"consumer {pending.Consumer} of a stream has no name");

    public readonly OwnedRange PendingBetween(StreamId first, StreamId last) => OwnedRange.Of(_stream.PendingByGroup, _number, first, last);

    /// <summary>Only IDs. <see cref="GetPending"/> has the rest.</summary>
    public readonly OwnedRange PendingOf(Consumer consumer) => OwnedRange.Of(_stream.PendingByConsumer, consumer.Number);

    /// <inheritdoc cref="PendingOf(Consumer)"/>
    public readonly OwnedRange PendingOf(Consumer consumer, StreamId first, StreamId last) =>
        OwnedRange.Of(_stream.PendingByConsumer, consumer.Number, first, last);

    public readonly bool TryFindPending(StreamId id, out PendingEntry pending)
    {
        bool found = _stream.PendingByGroup.TryFind(OwnedRange.KeyOf(_number, id).Span, out var entry);
        pending = found ? PendingEntry.Of(entry) : default;
        return found;
    }

    public readonly PendingEntry GetPending(StreamId id) =>
        TryFindPending(id, out var pending) ? pending : throw new InvalidDataException($"a consumer owns {id}, which is not pending");

    /// <summary>Takes the entry from its previous owner, if it had another one.</summary>
    public readonly void SetPending(StreamId id, PendingEntry pending)
    {
        if (pending.IsReleased) _stream.Notes.Begin(NoteCode.XNack)?.AddRelease(Name, id, pending);
        else _stream.Notes.Begin(NoteCode.XClaim)?.AddClaim(Name, OwnerOf(pending), id, pending);
        bool existed = TryFindPending(id, out var old);
        if (existed && IsInOrder(old)) Order.Remove(id, old);
        pending = IsInOrder(pending) ? Order.Append(id, pending) : pending with { Place = 0 };
        _stream.PendingByGroup.Set(OwnedRange.KeyOf(_number, id).Span, pending.Pack().Span);
        if (existed && old.Consumer == pending.Consumer) return;
        if (existed && !old.IsReleased) _stream.PendingByConsumer.Remove(OwnedRange.KeyOf(old.Consumer, id).Span);
        if (!pending.IsReleased) _stream.PendingByConsumer.Set(OwnedRange.KeyOf(pending.Consumer, id).Span, default);
    }

    /// <summary>Returns false if the entry is not pending.</summary>
    public readonly bool RemovePending(StreamId id)
    {
        if (!TryFindPending(id, out var pending)) return false;
        _stream.Notes.Begin(NoteCode.XAck)?.Add(Name).Add(id);
        _stream.PendingByGroup.Remove(OwnedRange.KeyOf(_number, id).Span);
        if (!pending.IsReleased) _stream.PendingByConsumer.Remove(OwnedRange.KeyOf(pending.Consumer, id).Span);
        if (IsInOrder(pending)) Order.Remove(id, pending);
        return true;
    }

    /// <summary>Removes all pending entries between two IDs, as a range for each consumer.</summary>
    public readonly void RemovePending(StreamId first, StreamId last)
    {
        if (_stream.Notes.IsOn)
            foreach (var entry in PendingBetween(first, last)) _stream.Notes.Begin(NoteCode.XAck)!.Add(Name).Add(OwnedRange.IdOf(entry));
        if (Order.All.Count > 0)
        {
            foreach (var entry in PendingBetween(first, last))
                if (PendingEntry.Of(entry) is var pending && IsInOrder(pending)) Order.Remove(OwnedRange.IdOf(entry), pending);
        }

        foreach (var entry in Consumers) PendingOf(Consumer.Of(entry), first, last).Remove();
        PendingBetween(first, last).Remove();
    }

    private readonly bool IsInOrder(PendingEntry pending) => IsOrdered || pending.IsReleased;

    private readonly void Store()
    {
        ReadOnlySpan<ulong> numbers = [_number, LastId.Millis, LastId.Sequence, (ulong)(EntriesRead + 1), 1];
        _stream.Groups.Set(Name, new PackedNumbers(IsOrdered ? numbers : numbers[..^1]).Span);
    }

    /// <summary>Finds the long runs of one consumer's entries by halving, and removes those as ranges.</summary>
    private readonly void RemoveFromGroup(OwnedRange owned)
    {
        const int runMin = 32;
        if (owned.Count < runMin)
        {
            foreach (var entry in owned) _stream.PendingByGroup.Remove(OwnedRange.KeyOf(_number, OwnedRange.IdOf(entry)).Span);
        }
        else if (PendingBetween(owned.IdAt(0), owned.IdAt(owned.Count - 1)) is var all && all.Count == owned.Count)
        {
            all.Remove();
        }
        else
        {
            long half = owned.Count / 2;
            RemoveFromGroup(owned.Take(half));
            RemoveFromGroup(owned.Skip(half));
        }
    }

    private readonly void Forget(Consumer consumer)
    {
        PendingOf(consumer).Remove();
        _stream.ConsumerNames.Remove(new PackedNumbers(consumer.Number).Span);
    }

    private ReadOnlySpan<byte> ConsumerKey(scoped ReadOnlySpan<byte> name)
    {
        _consumerKey ??= _stream.Keys.RentBuffer();
        _consumerKey.Assign(new PackedNumbers(_number).Span);
        _consumerKey.Append(name);
        return _consumerKey.Span;
    }
}
