namespace Cluster.Commands;

/// <summary>Appends and deletes events. An event and its entries in the indexes come and go in one record (C40).</summary>
internal ref struct EventChanges(Keyspace keys)
{
    private const int DeletedBytesMax = 256 << 10, DeletedEventsMax = 128;

    private readonly ByteBuffer _value = keys.RentBuffer(), _found = keys.RentBuffer();
    private Series _events = new(keys), _all = new(keys), _tag = new(keys), _ids = new(keys);
    private long _time;

    /// <summary>Replies with the indexes of the stale writes, and then the partition's time.</summary>
    public static void Append(ref CommandCall call)
    {
        var clock = new PartitionClock(call.Keys);
        long floor = Math.Max(call.Time(2), call.Keys.Staged.TimeOfDay);
        var changes = new EventChanges(call.Keys) { _time = Math.Max(floor, clock.Read(call[1])) };
        int mark = call.BeginArray(), stale = 0;
        for (int at = 3, write = 0; at < call.Count; write++)
        {
            if (changes.TryWrite(ref call, ref at)) continue;
            call.Reply.Integer(write);
            stale++;
        }

        changes.Save();
        // A repetition leaves a record too, so that its reply waits for the commit policy.
        clock.Write(call[1], changes._time);
        call.Reply.Integer(changes._time);
        call.EndArray(mark, stale + 1);
    }

    /// <summary>Deletes some of the oldest events. Replies with the number through which none is left.</summary>
    public static void Delete(ref CommandCall call)
    {
        var changes = new EventChanges(call.Keys);
        call.Reply.Integer(changes.DeleteSome(call[1], call[2], call.Number(3)));
        changes.Save();
    }

    /// <summary>C41: a write is new, or is stored already byte for byte, or is stale.</summary>
    private bool TryWrite(scoped ref CommandCall call, scoped ref int at)
    {
        var id = call[at++];
        bool mustFollow = at < call.Count && call[at].SequenceEqual("NEXT"u8);
        if (mustFollow) at++;
        long count = call.Number(at++, least: 1), number = 0;
        _events.Open(call[1], JournalKeys.Events, id);
        bool isNew = mustFollow ? call.Number(at) == _events.Last + 1 : call.Number(at) > _events.Last, isStored = true;
        if (isNew && _events.Last == 0)
        {
            _ids.Open(call[1], JournalKeys.Ids);
            _ids.Set(++_time, id);
        }

        for (; count > 0; count--)
        {
            number = call.Number(at, least: number + 1, most: long.MaxValue - 1);
            int tags = (int)call.Number(at + 1, most: call.Count - at - 3), firstTag = at + 2;
            var body = call[firstTag + tags];
            at = firstTag + tags + 1;
            _value.Clear();
            _value.AppendVarint(++_time);
            _value.AppendVarint(tags);
            for (int i = 0; i < tags; i++) _value.AppendSized(call[firstTag + i]);
            _value.Append(body);
            if (!isNew)
            {
                isStored = isStored && _events.TryFind(number, _found, out var old) && AfterTime(old).SequenceEqual(AfterTime(_value.Span));
                continue;
            }

            _events.Set(number, _value.Span);
            _found.Clear();
            _found.AppendVarint(number);
            _found.AppendSized(id);
            Index(call[1], _value.Span, _found.Span);
        }

        return isStored;
    }

    private long DeleteSome(scoped ReadOnlySpan<byte> partition, scoped ReadOnlySpan<byte> id, long last)
    {
        _events.Open(partition, JournalKeys.Events, id);
        for (int events = 0, bytes = 0; ;)
        {
            long through = _events.Read(0, last, _found, bytes: 1);
            if (_found.Length == 0) return last;
            _events.Remove(through);
            Index(partition, SeriesEntry.At(_found.Span, 0).ValueIn(_found), pointer: default);
            if (++events == DeletedEventsMax || (bytes += _found.Length) >= DeletedBytesMax) return through;
        }
    }

    /// <summary>Enters a stored event into its indexes, or without a pointer removes it from them.</summary>
    private void Index(scoped ReadOnlySpan<byte> partition, scoped ReadOnlySpan<byte> stored, scoped ReadOnlySpan<byte> pointer)
    {
        int at = 0;
        long time = Varint.Read(stored, ref at);
        _all.Open(partition, JournalKeys.All);
        Change(ref _all, time, pointer);
        for (long tags = Varint.Read(stored, ref at); tags > 0; tags--)
        {
            _tag.Open(partition, JournalKeys.Tag, JournalFields.ReadSized(stored, ref at));
            Change(ref _tag, time, pointer);
        }
    }

    private readonly void Change(scoped ref Series index, long time, scoped ReadOnlySpan<byte> pointer)
    {
        keys.Spend(4);
        if (pointer.IsEmpty) index.Remove(time);
        else index.Set(time, pointer);
    }

    private static ReadOnlySpan<byte> AfterTime(ReadOnlySpan<byte> stored) => stored[(stored.IndexOfAnyInRange<byte>(0, 127) + 1)..];

    private void Save()
    {
        _events.Save();
        _all.Save();
        _tag.Save();
        _ids.Save();
    }
}
