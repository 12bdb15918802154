namespace Cluster.Commands.Journals;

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
        var clock = new StoredNumber(call.Keys, JournalKeys.Clock);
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
    public static void Delete(ref CommandCall call) => Delete(ref call, hidesRest: false);

    /// <summary>C85: the same, and no read returns the others any more.</summary>
    public static void Trim(ref CommandCall call) => Delete(ref call, hidesRest: true);

    /// <summary>C87: adds or replaces events in any order. One without a body only uses up its number.</summary>
    public static void Import(ref CommandCall call)
    {
        var clock = new StoredNumber(call.Keys, JournalKeys.Clock);
        var changes = new EventChanges(call.Keys) { _time = clock.Read(call[1]) };
        for (int at = 3; at < call.Count;) changes.ImportOne(ref call, ref at);
        changes.Save();
        clock.Write(call[1], changes._time);
        call.Reply.Ok();
    }

    /// <summary>
    /// C89: imports events of one id into an open partition, if the id's oldest event or its highest number is as the caller has seen it.
    /// Replies with 0 if not, and also if it would remove an event that a snapshot includes. KEEP and DROP instead require the
    /// highest number, and the token of the newest snapshot. DROP removes that snapshot in the same record.
    /// </summary>
    public static void Amend(ref CommandCall call)
    {
        bool drops = call[2].SequenceEqual("DROP"u8), namesSnapshot = drops || call[2].SequenceEqual("KEEP"u8);
        int firstEvent = namesSnapshot ? 5 : 4;
        var clock = new StoredNumber(call.Keys, JournalKeys.Clock);
        var changes = new EventChanges(call.Keys) { _time = clock.Read(call[1]) };
        var id = call[firstEvent];
        long snapshot = namesSnapshot ? SnapshotCommands.NewestWith(ref call, id, token: call.Number(4, least: 1)) : -1;
        bool mayRun = changes.IsAsSeen(ref call, id, isHighest: namesSnapshot || call[2].SequenceEqual("HIGHEST"u8))
            && (namesSnapshot ? snapshot >= 0 : !changes.RemovesFromSnapshot(ref call, firstEvent));
        call.Reply.Integer(mayRun ? 1 : 0);
        if (!mayRun) return;
        if (drops) SnapshotCommands.TryDrop(ref call, id, snapshot, token: call.Number(4));
        for (int at = firstEvent; at < call.Count;)
        {
            if (!call[at].SequenceEqual(id)) throw new CommandLimitException("ERR the events must have one persistence id");
            changes.ImportOne(ref call, ref at);
        }

        changes.Save();
        clock.Write(call[1], changes._time);
    }

    /// <summary>Removes an id's highest number, and its entry in the list of ids.</summary>
    public static void Forget(ref CommandCall call)
    {
        var changes = new EventChanges(call.Keys);
        changes._events.Open(call[1], JournalKeys.Events, call[2]);
        changes._events.Read(0, long.MaxValue, changes._found, bytes: 1);
        if (changes._found.Length > 0) throw new CommandLimitException("ERR the persistence id has events");
        changes._ids.Open(call[1], JournalKeys.Ids);
        call.Reply.Ok();
        if (!changes._ids.TryFind(call.Number(3), changes._found, out var id) || !id.SequenceEqual(call[2])) return;
        changes._ids.Remove(call.Number(3));
        changes.Save();
        call.Keys.Staged.Delete(JournalKeys.Of(call[1], JournalKeys.Events, call[2], call.Keys.Scratch));
    }

    private static void Delete(ref CommandCall call, bool hidesRest)
    {
        var changes = new EventChanges(call.Keys);
        var mark = new StoredNumber(call.Keys, JournalKeys.Deletion);
        long through = changes.DeleteSome(call[1], call[2], call.Number(3)), hidden = mark.Read(call[1], call[2]);
        long end = hidesRest ? Math.Max(hidden, Math.Min(call.Number(3), changes._events.Last)) : hidden;
        call.Keys.Note.Begin(NoteCode.DeleteEvents, call[1])?.Add(call[2]).Add(1).Add(Math.Max(through, end));
        if (end <= through) end = 0;
        if (end != hidden) mark.Write(call[1], end, call[2]);
        changes.Save();
        call.Reply.Integer(through);
    }

    /// <summary>An id without events has the number after its highest as its oldest. An unfinished deletion fails that condition.</summary>
    private bool IsAsSeen(scoped ref CommandCall call, scoped ReadOnlySpan<byte> id, bool isHighest)
    {
        _events.Open(call[1], JournalKeys.Events, id);
        if (isHighest) return _events.Last == call.Number(3);
        if (!call[2].SequenceEqual("OLDEST"u8)) throw new CommandLimitException("ERR the condition is OLDEST, HIGHEST, KEEP or DROP");
        long through = _events.Read(0, long.MaxValue, _found, bytes: 1), oldest = _found.Length > 0 ? through : _events.Last + 1;
        return oldest == call.Number(3) && new StoredNumber(keys, JournalKeys.Deletion).Read(call[1], id) == 0;
    }

    /// <summary>Whether the first event removes a stored one, and a snapshot has that number or a higher one.</summary>
    private readonly bool RemovesFromSnapshot(scoped ref CommandCall call, int at)
    {
        long number = call.Number(at + 2), tags = call.Number(at + 3, most: call.Count - at - 5);
        if (!call[at + 4 + (int)tags].IsEmpty || number > _events.Last) return false;
        var snapshots = new Series(keys);
        snapshots.Open(call[1], JournalKeys.Snapshots, call[at]);
        snapshots.Read(number, long.MaxValue, _found, bytes: 1);
        return _found.Length > 0;
    }

    private void ImportOne(scoped ref CommandCall call, scoped ref int at)
    {
        var id = call[at++];
        long time = call.Time(at++), number = call.Number(at, least: 1, most: long.MaxValue - 1);
        TakeValue(ref call, ref at, time);
        _events.Open(call[1], JournalKeys.Events, id);
        _time = Math.Max(_time, time);
        if (_events.Last == 0) AddId(call[1], id);
        if (number <= _events.Last && _events.TryFind(number, _found, out var old)) Index(call[1], old, pointer: default);
        if (call[at - 1].IsEmpty)
        {
            keys.Note.Begin(NoteCode.DeleteEvents, call[1])?.Add(id).Add(number).Add(number);
            _events.Set(number, default);
            _events.Remove(number);
            return;
        }

        _all.Open(call[1], JournalKeys.All);
        if (time <= _all.Last && _all.TryFind(time, _found, out _))
            throw new CommandLimitException("ERR another event had this place in the order: drop the journal, and migrate again");
        Store(call[1], id, number);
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
        if (isNew && _events.Last == 0) AddId(call[1], id);
        for (; count > 0; count--)
        {
            number = call.Number(at, least: number + 1, most: long.MaxValue - 1);
            TakeValue(ref call, ref at, ++_time);
            if (isNew) Store(call[1], id, number);
            else if (isStored)
                isStored = _events.TryFind(number, _found, out var old) && AfterTime(old).SequenceEqual(AfterTime(_value.Span));
        }

        return isStored;
    }

    private void AddId(scoped ReadOnlySpan<byte> partition, scoped ReadOnlySpan<byte> id)
    {
        _ids.Open(partition, JournalKeys.Ids);
        _ids.Set(++_time, id);
    }

    /// <summary>Builds the value from the arguments of one event, which begin with its number.</summary>
    private readonly void TakeValue(scoped ref CommandCall call, scoped ref int at, long time)
    {
        int tags = (int)call.Number(at + 1, most: call.Count - at - 3);
        _value.Clear();
        _value.AppendVarint(time);
        _value.AppendVarint(tags);
        for (at += 2; tags > 0; tags--) _value.AppendSized(call[at++]);
        _value.Append(call[at++]);
    }

    private void Store(scoped ReadOnlySpan<byte> partition, scoped ReadOnlySpan<byte> id, long number)
    {
        keys.Note.Begin(NoteCode.AddEvent, partition)?.AddEvent(id, number, _value.Span);
        _events.Set(number, _value.Span);
        _found.Clear();
        _found.AppendVarint(number);
        _found.AppendSized(id);
        Index(partition, _value.Span, _found.Span);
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
