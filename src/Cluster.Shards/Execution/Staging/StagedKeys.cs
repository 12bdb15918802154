using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Notes;
using Cluster.Commands.Protocol;
using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Notifications;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Execution.Sessions;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Execution.Staging;

/// <summary>Which state of the store a staged evaluation reads, and on which thread.</summary>
internal enum KeyView
{
    /// <summary>Committed and pending keys, on the shard's actor.</summary>
    Newest,

    /// <summary>Committed keys, on the shard's actor.</summary>
    Committed,

    /// <summary>Committed keys, on a worker that may wait for the disk. No key changes meanwhile (C19), or that is noticed (C39).</summary>
    Frozen,
}

/// <summary>
/// The keys as one transaction, script or data command sees them: its staged writes over the store. On the actor it interrupts the
/// command when a value is not in memory, or when the command has used up its steps.
/// Its public methods take names in the selected <see cref="Database"/>, or stored keys while none is selected.
/// </summary>
internal sealed class StagedKeys : IStagedKeys
{
    /// <summary>The bytes that one evaluation may read on the actor. It blocks the shard meanwhile.</summary>
    private const long ReadBytesMax = 1L << 30;

    /// <summary>Several times what <see cref="StepsMax"/> takes, so the steps decide unless they miss most of the work.</summary>
    private const long ActorMicrosMax = 100_000;

    private readonly ShardStore _store;
    private readonly HybridClock _clock;
    private readonly PooledBytes _borrowed = new();
    private readonly SpaceKeys _keys = new();
    private int _database;
    private int _space;
    private KeyView _view;
    private ValueFetch? _fetched;
    private ValueFetch? _missing;
    private long _ownerLsn;
    private uint _owners;
    private long _steps;
    private long _readBytes;
    private long _openedAt;
    private long _expiryBase;

    public StagedKeys(ShardStore store, HybridClock clock)
    {
        (_store, _clock) = (store, clock);
        Writes = new StagedWrites(store);
        Accesses = new StagedAccesses(store);
        Table = new StagedDatabases(store.Databases, Writes);
        Nested = new NestedCommands(this);
        Quotes = new ReplyQuotes(store, this);
        Keyspace = new Keyspace(this, Nested);
    }

    public StagedWrites Writes { get; }

    public StagedAccesses Accesses { get; }

    public StagedDatabases Table { get; }

    /// <summary>The command is of a READONLY connection, and this replica need not lead.</summary>
    public bool IsReadOnly => _view == KeyView.Committed;

    public StagedEvents Events { get; } = new();

    public Keyspace Keyspace { get; }

    public NestedCommands Nested { get; }

    public ReplyQuotes Quotes { get; }

    public int Shard { get; private set; }

    public KeyView View => _view;

    /// <summary>That of the selected database.</summary>
    public int Space => _space;

    /// <summary>Null outside a cluster.</summary>
    public ShardRouter? Router { get; set; }

    public int Shards => Router?.Map.Serving.Length ?? 1;

    public int DatabaseCount => Router?.Databases ?? DatabaseTable.CountMax;

    public KeyRange Range => Router is null || Shard == ShardId.Meta ? KeyRange.All : Router.Map[Shard].Keys;

    public int Database
    {
        get => _database;
        set => (_database, _space, HasReadWrites) = (value, Table.SpaceOf(value), HasReadWrites || Table.HasSwapped);
    }

    public long StepsMax { get; set; } = long.MaxValue;

    /// <summary>The steps of all commands since it was last set.</summary>
    public long TurnSteps { get; set; }

    /// <summary>The size of one value bounds the command's work, so it is not interrupted for its steps.</summary>
    public bool IsShort { get; set; }

    public MemoryGate? Gate { get; set; }

    /// <summary>Set if the shard goes on while a worker uses these keys.</summary>
    public RunBeside? Beside { get; init; }

    /// <summary>The newest pending record that it has read, or none.</summary>
    public Lsn Seen { get => Lsn.Max(field, Table.Seen); private set; }

    /// <summary>It has looked up a key that it wrote before.</summary>
    public bool HasReadWrites { get; set; }

    /// <summary>Since it was opened. A string may have more pages than a few fetches or one turn can read.</summary>
    public bool HasReadStringPages { get; private set; }

    /// <summary>The writes include the expiry of a key or of fields.</summary>
    public bool HasExpired { get; private set; }

    /// <summary>Ends a command on a worker at its next checkpoint, with this error. Any thread.</summary>
    public string? StopReason { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>It may advance only between two commands that have no collection open.</summary>
    public long ClusterTime { get; set => (field, _expiryBase) = (value, ExpiryBase(value)); }

    public long TimeOfDay => _clock.ToTimeOfDay(ClusterTime);

    public Random Random => field ??= new SecretRandom(_store, _clock.Now);

    private StagedScan Scan => field ??= new(this, _store);

    private GuessedPages Guesses => field ??= new(this, _store);

    public void SeeAllPending()
    {
        Beside?.Reads.NoteReadOfAll();
        if (_view == KeyView.Newest) Seen = Lsn.Max(Seen, _store.LastPendingLsn);
        HasReadWrites |= !Writes.Operations.IsEmpty;
    }

    /// <summary>On the shard's actor.</summary>
    public void Open(KeyView view, int shard, long now, ValueFetch? fetched = null)
    {
        (_view, Shard, ClusterTime, _openedAt, _fetched) = (view, shard, now, now, fetched);
        (_ownerLsn, _owners, _steps, _readBytes, Seen) = (_store.LastLsn.Value + 1, Beside?.FirstOwner ?? 0, 0, 0, Lsn.None);
        _database = _space = 0;
        Table.Open(view);
        Keyspace.Note.IsOn = _store.ReplicationSlots.Newest.WantsElements;
        Keyspace.Note.HasEdits = _store.ReplicationSlots.Newest.WantsEdits;
        Keyspace.Note.Prefixes = _store.ReplicationSlots.Newest.Prefixes;
        HasReadStringPages = Nested.AwaitsCode = false;
    }

    public void Close()
    {
        (IsShort, HasExpired, HasReadWrites, _fetched) = (false, false, false, null);
        Keyspace.Abandon();
        _borrowed.Reset();
        Writes.Clear();
        Keyspace.Note.Clear();
        Events.Clear();
        Accesses.Clear();
        Quotes.Clear();
        Nested.ForgetDenials();
    }

    /// <summary>After an interruption: the value that was not in memory. Null if the command ran out of steps.</summary>
    public ValueFetch? TakeMissing()
    {
        (var missing, _missing) = (_missing, null);
        return missing;
    }

    void IStagedKeys.DismissInterruption() => TakeMissing()?.Release();

    public long ToTimeOfDay(long clusterTime) => _clock.ToTimeOfDay(clusterTime);

    public long ExpiryOf(long time)
    {
        if (time == 0) return 0;
        long at = time > 0 ? _clock.FromTimeOfDay(time) : time < _expiryBase - long.MaxValue ? long.MaxValue : _expiryBase - time;
        return Keyspace.HoldsExpiry ? HeldExpiry.Hold(at) : at;
    }

    /// <summary>The writes are appended, and the last thing that was staged was a data command or its replies.</summary>
    public void NoteAppended()
    {
        if (Keyspace.HasUnstored) Keyspace.NoteStored(VersionOf(_store.Find(Stored(Keyspace.UnstoredKey))));
    }

    /// <summary>
    /// The last write before the append. A deletion in place of the note says that the record does not show all its changes: the note does
    /// not fit, which ends the feed, or no slot wants one and a field was rewritten.
    /// </summary>
    /// <param name="isSystem">The record holds system keys.</param>
    public void StageNote(bool isSystem)
    {
        var note = Keyspace.Note;
        if (Writes.Operations.IsEmpty) return;
        Writes.IsAccepted = true;
        foreach (var mark in note.Replacements)
            if (!isSystem) Writes.Remove(mark.Span);
        if (!note.IsNeeded && !note.HasRewrittenField) return;
        var key = isSystem ? RecordNote.SystemKey : RecordNote.Page.Span;
        if (!note.IsNeeded || note.HasOverflowed || !Writes.HasRoom(note.Length)) Writes.Remove(key);
        else note.WriteTo(Writes.Put(key, note.Length), Table, static (table, space) => table.DatabaseOf(space));
    }

    public ReadOnlySpan<byte> NameIn(int database, scoped ReadOnlySpan<byte> key, ByteBuffer buffer)
    {
        buffer.Clear();
        SpaceKeys.WriteHeader(Table.SpaceOf(database), buffer.Reserve(SpaceKeys.HeaderBytes));
        buffer.Append(key);
        return buffer.Span;
    }

    public void SwapDatabases(int first, int second)
    {
        Table.Swap(first, second);
        Database = _database;
        NotifyFlushed();
    }

    /// <summary>The stored key for a name, valid until the next call.</summary>
    public ReadOnlySpan<byte> Stored(ReadOnlySpan<byte> name) => _keys.Of(_space, name);

    /// <summary>An expired key is deleted along with the other writes (S11).</summary>
    public KeyLookup Lookup(ReadOnlySpan<byte> key) => Lookup(key, _store.HashOf(key));

    /// <summary>Notes the range for <see cref="TakeMissing"/>.</summary>
    public CommandInterruptedException Missing(ReadOnlySpan<byte> key, ValueLocation location, int offset, int length)
    {
        if (_view != KeyView.Newest) return new CommandInterruptedException();
        _missing = new ValueFetch(_store);
        _missing.TryAdd(location, key, offset, length);
        Guesses.AddTo(_missing, _fetched, key);
        return new CommandInterruptedException();
    }

    public bool Owns(ReadOnlySpan<byte> key)
    {
        var keys = KeyRange.OfKey(_database, key);
        if (Command.IsReserved(key) || !Range.Owns(_database, keys.First)) return false;
        Nested.Review(keys, key);
        return true;
    }

    public bool Covers(KeyRange keys)
    {
        bool isCovered = Range.Contains(keys);
        if (isCovered) Nested.Review(keys, key: default);
        return isCovered;
    }

    public StoredKey Find(ReadOnlySpan<byte> key)
    {
        key = Stored(key);
        Keyspace.Spend(1 + key.Length / 128);
        return Describe(key, Lookup(key));
    }

    public StoredKey ReadIf(ReadOnlySpan<byte> key, KeyType type, ByteBuffer to)
    {
        key = Stored(key);
        Keyspace.Spend(1 + key.Length / 128);
        var hash = _store.HashOf(key);
        var lookup = Lookup(key, hash);
        var stored = Describe(key, lookup);
        return !stored.Exists || stored.Type != type || TryAppendValue(key, hash, lookup, to) ? stored : default;
    }

    /// <summary>A cached page adds nothing to <see cref="Seen"/>: its head was read before, and is at least as new (C18).</summary>
    public bool TryRead(ReadOnlySpan<byte> key, ByteBuffer to)
    {
        key = Stored(key);
        var hash = _store.HashOf(key);
        int before = to.Length;
        if (_view == KeyView.Newest && !Writes.TryFind(hash, out _) && _store.TryReadCachedPage(hash, key, to))
        {
            Keyspace.Spend(10 + (to.Length - before) / 1024);
            Quotes.NoteRead(key, 0, to.Length - before);
            return true;
        }

        var lookup = Lookup(key, hash);
        return lookup.Found && TryAppendValue(key, hash, lookup, to);
    }

    public void ReadRange(ReadOnlySpan<byte> key, int offset, Span<byte> to)
    {
        key = Stored(key);
        Keyspace.Spend(10 + to.Length / 1024);
        var hash = _store.HashOf(key);
        if (hash.IsPage) HasReadStringPages = true;
        if (!TryCopy(key, Lookup(key, hash).Location, offset, to, hash)) throw AnotherKey();
    }

    public ReadOnlySpan<byte> Borrow(scoped ReadOnlySpan<byte> key, int offset, int length)
    {
        key = Stored(key);
        Keyspace.Spend(10 + length / 1024);
        return TryBorrow(key, Lookup(key).Location, offset, length, out var value) ? value : throw AnotherKey();
    }

    /// <summary>Needs memory for the range and for its copy in a reply. Returns false if another key has the same hash.</summary>
    /// <param name="mayBeOld">The key may have another value by now, so the cache must not take this one for its newest (S26).</param>
    public bool TryBorrow(
        scoped ReadOnlySpan<byte> key, ValueLocation location, int offset, int length, out Span<byte> value, bool mayBeOld = false)
    {
        value = BorrowRoom(length);
        return length == 0 || TryCopy(key, location, offset, value, hash: null, mayBeOld);
    }

    /// <summary>A range of what a stored key holds after these writes, if it has one and that is in memory. On the actor.</summary>
    public bool TryPeek(scoped ReadOnlySpan<byte> key, int offset, int length, out ReadOnlySpan<byte> value)
    {
        var hash = _store.HashOf(key);
        bool isStaged = Writes.TryFind(hash, out var lookup);
        var place = (isStaged ? lookup : _store.Find(hash)).Location;
        value = default;
        if (place.ValueLength(key.Length) < offset + length) return false;
        _borrowed.Reset();
        var copy = isStaged ? default : _borrowed.Reserve(length);
        value = isStaged ? Writes.ValueOf(place).Slice(offset, length) : copy;
        return isStaged || ReadFromMemory(key, place, offset, copy, hash, isNewest: true) == ValueReadOutcome.Copied;
    }

    public Span<byte> BorrowRoom(int length)
    {
        if (length > MemoryLease.SmallBytes && !_store.Memory.HasRoom(2L * length)) throw CommandLimitException.NoMemory();
        _borrowed.Reset();
        return _borrowed.Reserve(length);
    }

    /// <summary>Earlier writes may have made room, so after them only the whole record is judged.</summary>
    public void Admit(ReadOnlySpan<byte> key, int length)
    {
        key = Stored(key);
        if (length > MemoryLease.SmallBytes && Writes.Operations.IsEmpty && Gate?.RefusalOfPut(key, length, expiresAt: 0) is { } error)
            throw new CommandLimitException(error);
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte tag = 0, long expiresAt = 0) =>
        value.CopyTo(Stage(Stored(key), value.Length, expiresAt, tag, kept: 0));

    public Span<byte> Rewrite(ReadOnlySpan<byte> key, int length, long expiresAt)
    {
        key = Stored(key);
        var hash = _store.HashOf(key);
        if (hash.IsPage) HasReadStringPages = true;
        var old = Lookup(key, hash);
        int kept = Describe(key, old).Length;
        bool isStaged = StagedWrites.Holds(old.Location);
        var value = Stage(key, length, expiresAt, old.Tag, isStaged ? kept : 0);
        if (kept > 0 && !isStaged && !TryCopy(key, old.Location, 0, value[..kept], hash)) throw AnotherKey();
        value[kept..].Clear();
        return value;
    }

    public void DiscardPages(ReadOnlySpan<byte> key)
    {
        key = Stored(key);
        DiscardPages(key, Lookup(key));
    }

    /// <summary>Reads what names a collection's pages. Those of a lost head are swept later, so the key can be deleted or set.</summary>
    public bool TryReadHead(ReadOnlySpan<byte> key, in KeyLookup lookup, Span<byte> head) =>
        KeyTags.HasPages(lookup.Tag) && !_store.Repair.IsLost(lookup.Location) && TryCopy(key, lookup.Location, 0, head);

    public void Delete(ReadOnlySpan<byte> key)
    {
        key = Stored(key);
        Keyspace.Spend(4);
        Keyspace.Note.Deleted(key);
        Writes.Remove(key);
    }

    KeyHeat IStagedKeys.HeatOf(ReadOnlySpan<byte> key) => Accesses.HeatOf(_store.HashOf(Stored(key)));

    void IStagedKeys.SetHeat(ReadOnlySpan<byte> key, KeyHeat heat) => Accesses.Restore(_store.HashOf(Stored(key)), heat);

    public PageOwner NewOwner()
    {
        Beside?.NoteOwner(_owners);
        return Keyspace.Note.NewestOwner = new(_ownerLsn, _owners++);
    }

    public void Checkpoint()
    {
        if (StopReason is { } reason) throw new CommandLimitException(reason);
        Beside?.Checkpoint();
        TurnSteps += Keyspace.StepsPerCheckpoint;
        if ((_steps += Keyspace.StepsPerCheckpoint) > StepsMax && _view != KeyView.Frozen && (!IsShort || HasReadStringPages))
            throw new CommandInterruptedException();
    }

    public void UseMemory(long bytes) => Writes.UseMemory(bytes);

    public void CheckClock()
    {
        if (StopReason is { } reason) throw new CommandLimitException(reason);
        if (_view != KeyView.Frozen && _clock.Now - _openedAt > ActorMicrosMax) throw new CommandInterruptedException();
    }

    public void NoteExpiredFields(long count) => (HasExpired, Accesses.ExpiredFields) = (true, Accesses.ExpiredFields + count);

    public void NotifyFlushed() => Events.NoteFlush();

    public void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key)
    {
        if (Events.Wants(kind)) NotifyStored(kind, name, Stored(key));
    }

    public long CountKeys() => Scan.CountKeys();

    public bool TryPickKey(ByteBuffer name) => Scan.TryPickKey(name);

    public ulong ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired = false) =>
        Scan.ScanKeys(cursor, count, type, names, deletesExpired);

    ulong IStagedKeys.ScanSystemKeys(ulong cursor, int bytesMax, ByteBuffer names) => Scan.ScanSystemKeys(cursor, bytesMax, names);

    private static CommandLimitException ReadsTooMuch() => new("ERR the transaction is too large: it reads at most 1 GiB of values");

    private KeyLookup Lookup(ReadOnlySpan<byte> key, in KeyHash hash)
    {
        var lookup = LookupUnexpired(key, hash);
        if (Accesses.Note(hash, _database, key, lookup.Found) && Events.Wants(KeyEvent.Miss)) NotifyStored(KeyEvent.Miss, "keymiss"u8, key);
        return lookup;
    }

    private KeyLookup LookupUnexpired(ReadOnlySpan<byte> key, in KeyHash hash)
    {
        var lookup = LookupExpiredToo(hash);
        if (!lookup.IsExpired(ClusterTime) || hash.IsPage) return lookup;
        if (_view != KeyView.Committed)
        {
            DiscardPages(key, lookup);
            Keyspace.Note.Deleted(key);
            Writes.Remove(key);
            HasExpired = true;
            int before = Events.Bytes.Length;
            foreach (var (kind, name) in StagedEvents.OfExpiry(lookup.Tag)) NotifyStored(kind, name, key);
            if (Events.Bytes.Length > before) Events.BeginCommand();
            Accesses.Expired++;
        }

        return new KeyLookup(false, lookup.PendingLsn, default);
    }

    /// <summary>Copies a range of a value that was just looked up. Returns false if another key has the same hash.</summary>
    /// <param name="hash">The key's, if the caller has it.</param>
    private bool TryCopy(
        ReadOnlySpan<byte> key, ValueLocation location, int offset, Span<byte> to, KeyHash? hash = null, bool mayBeOld = false)
    {
        if ((_readBytes += to.Length) > ReadBytesMax && _view != KeyView.Frozen) throw ReadsTooMuch();
        Quotes.NoteRead(key, offset, to.Length);
        if (StagedWrites.Holds(location))
        {
            Writes.ValueOf(location).Slice(offset, to.Length).CopyTo(to);
            return true;
        }

        var outcome = _view == KeyView.Frozen
            ? ReadFromDisk(key, location, offset, to)
            : ReadFromMemory(key, location, offset, to, hash, isNewest: _view == KeyView.Newest && !mayBeOld);
        if (outcome is ValueReadOutcome.Copied or ValueReadOutcome.AnotherKey) return outcome == ValueReadOutcome.Copied;
        throw Missing(key, location, offset, to.Length);
    }

    private void NotifyStored(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key)
    {
        if (Table.DatabaseOf(SpaceKeys.SpaceOf(key)) is { } database) Events.Notify(kind, name, database, SpaceKeys.NameOf(key));
        Events.CheckSize();
    }

    private static StoredKey Describe(ReadOnlySpan<byte> key, in KeyLookup lookup) => !lookup.Found
        ? default
        : new StoredKey(true, lookup.Tag, Math.Max(0, lookup.ValueLength(key.Length)), lookup.ExpiresAt, VersionOf(lookup));

    /// <summary>An open store never uses a location for other bytes (S25), and pages change only together with their head (C18).</summary>
    private static long VersionOf(in KeyLookup lookup) =>
        !lookup.Found || StagedWrites.Holds(lookup.Location) ? 0 : ((long)lookup.Location.File << 32) | lookup.Location.Offset;

    private static InvalidDataException AnotherKey() => new("another key is stored in the place of this one");

    /// <summary>
    /// ExpiryRepair takes every expiry before the first clock record to count from the log's future time, and corrects it. So a write
    /// that precedes that record must count in the same way.
    /// </summary>
    private long ExpiryBase(long now) => _store.IsAheadOf(_clock, now) && _store.LastClock is null ? _store.Log.LastTimestamp : now;

    private Span<byte> Stage(ReadOnlySpan<byte> key, int length, long expiresAt, byte tag, int kept)
    {
        Keyspace.Spend(4 + (length - kept) / 1024);
        if (Events.Wants(KeyEvent.New) && !SpaceKeys.IsHidden(key) && !Lookup(key).Found)
        {
            if (KeyTags.TypeOf(tag) == KeyType.String) NotifyStored(KeyEvent.New, "new"u8, key);
            else if (Table.DatabaseOf(SpaceKeys.SpaceOf(key)) is { } database) Events.NotifyCreated(database, SpaceKeys.NameOf(key));
        }

        if (tag == StringHead.Tag) Keyspace.Note.StagedLargeString();
        else if (tag != 0 && Writes.HasStringOrDelete && HidesDeletion(key)) Keyspace.Note.Replaced(key, KeyTags.TypeOf(tag));
        return Writes.Put(key, length, expiresAt, tag, kept);
    }

    /// <summary>A record has one operation for each key, so a put takes the place of a deletion. An expiry is nobody's write.</summary>
    private bool HidesDeletion(ReadOnlySpan<byte> key)
    {
        var hash = _store.HashOf(key);
        return Writes.TryFind(hash, out var staged) && !staged.Found
            && FindStored(hash) is { Found: true } stored && !stored.IsExpired(ClusterTime);
    }

    /// <summary>Only the shard's own thread may read the pending records.</summary>
    private KeyLookup FindStored(in KeyHash hash) => _view == KeyView.Newest ? _store.Find(hash) : _store.FindCommitted(hash);

    private bool TryAppendValue(ReadOnlySpan<byte> key, in KeyHash hash, in KeyLookup lookup, ByteBuffer to)
    {
        int before = to.Length, length = Math.Max(0, lookup.ValueLength(key.Length));
        Keyspace.Spend(10 + length / 1024);
        if (length > MemoryLease.SmallBytes && !_store.Memory.HasRoom(length)) throw CommandLimitException.NoMemory();
        if (TryCopy(key, lookup.Location, 0, to.Reserve(length), hash)) return true;
        to.Truncate(before);
        return false;
    }

    private KeyLookup LookupExpiredToo(in KeyHash hash)
    {
        if (Writes.TryFind(hash, out var lookup))
        {
            HasReadWrites = true;
            return lookup;
        }

        Beside?.NoteLookup(hash);
        lookup = FindStored(hash);
        Seen = Lsn.Max(Seen, lookup.PendingLsn);
        return lookup;
    }

    private void DiscardPages(ReadOnlySpan<byte> key, in KeyLookup lookup)
    {
        Span<byte> head = stackalloc byte[PageRange.HeadBytes];
        if (TryReadHead(key, lookup, head)) PageRange.OfHead(head).Discard(this);
    }

    private ValueReadOutcome ReadFromMemory(
        ReadOnlySpan<byte> key, ValueLocation location, int offset, Span<byte> to, KeyHash? hash, bool isNewest)
    {
        var outcome = offset == 0
            ? _store.ReadWholeFromMemory(hash ?? _store.HashOf(key), location, key, to, isNewest)
            : _store.ReadRangeFromMemory(location, key, offset, to, out _);
        bool isMissing = outcome is ValueReadOutcome.NotInMemory or ValueReadOutcome.Gone;
        return (isMissing ? _fetched?.TryCopy(location, key, to, offset) : null) ?? outcome;
    }

    /// <summary>A merge may move the value between the lookup and the read.</summary>
    private ValueReadOutcome ReadFromDisk(ReadOnlySpan<byte> key, ValueLocation location, int offset, Span<byte> to)
    {
        var cached = ReadFromMemory(key, location, offset, to, hash: null, isNewest: false);
        if (cached is ValueReadOutcome.Copied or ValueReadOutcome.AnotherKey) return cached;
        Guesses.Announce(key);
        while (true)
        {
            Beside?.NoteDiskRead();
            Checkpoint();
            var outcome = offset == 0
                ? _store.ReadWholeFromDisk(location, key, to)
                : _store.ReadRangeFromDisk(location, key, offset, to, out _);
            if (outcome != ValueReadOutcome.Gone) return outcome;
            var moved = _store.FindCommitted(key);
            if (!moved.Found || moved.Location == location) throw new ValueGoneException();
            location = moved.Location;
        }
    }
}
