using Cluster.Actors.PubSub;
using Cluster.Storage;
using Cluster.Storage.Keys;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

/// <summary>Which state of the store a staged evaluation reads, and on which thread.</summary>
internal enum KeyView
{
    /// <summary>Committed and pending keys, on the shard's actor.</summary>
    Newest,

    /// <summary>Committed keys, on the shard's actor.</summary>
    Committed,

    /// <summary>Committed keys, on a worker that may wait for the disk. No key changes meanwhile (C19).</summary>
    Frozen,
}

/// <summary>
/// The keys as one transaction, script or data command sees them: its staged writes over the store. On the actor it interrupts the
/// command when a value is not in memory, or when the command has used up its steps.
/// </summary>
internal sealed partial class StagedKeys : IStagedKeys
{
    /// <summary>The bytes that one evaluation may read on the actor. It blocks the shard meanwhile.</summary>
    private const long ReadBytesMax = 1L << 30;

    /// <summary>Several times what <see cref="StepsMax"/> takes, so the steps decide unless they miss most of the work.</summary>
    private const long ActorMicrosMax = 100_000;

    private readonly ShardStore _store;
    private readonly HybridClock _clock;
    private KeyView _view;
    private ValueFetch? _fetched;
    private long _ownerLsn;
    private uint _owners;
    private long _steps;
    private long _readBytes;
    private long _openedAt;

    public StagedKeys(ShardStore store, HybridClock clock, IShardCommands commands)
    {
        (_store, _clock) = (store, clock);
        Writes = new StagedWrites(store);
        Keyspace = new Keyspace(this, commands);
    }

    public StagedWrites Writes { get; }

    public StagedEvents Events { get; } = new();

    public Keyspace Keyspace { get; }

    public int Shard { get; private set; }

    public int Shards { get; set; } = 1;

    public long StepsMax { get; set; } = long.MaxValue;

    /// <summary>The steps of all commands since it was last set.</summary>
    public long TurnSteps { get; set; }

    public bool IsOpen { get; private set; }

    /// <summary>The newest pending record that it has read, or none.</summary>
    public Lsn Seen { get; private set; }

    /// <summary>It has looked up a key that it wrote before.</summary>
    public bool HasReadWrites { get; set; }

    /// <summary>The writes include the delete of an expired key.</summary>
    public bool HasExpired { get; private set; }

    /// <summary>After an interruption: the value that was not in memory. Null if the command ran out of steps.</summary>
    public ValueFetch? Missing { get; set; }

    /// <summary>Ends a command on a worker at its next checkpoint, with this error. Any thread.</summary>
    public string? StopReason { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>It may advance only between two commands that have no collection open.</summary>
    public long ClusterTime { get; set; }

    public long TimeOfDay => _clock.ToTimeOfDay(ClusterTime);

    public Random Random => field ??= new SecretRandom(_store, _clock.Now);

    /// <summary>On the shard's actor.</summary>
    public void Open(KeyView view, int shard, long now, ValueFetch? fetched = null)
    {
        (_view, Shard, ClusterTime, _openedAt, _fetched) = (view, shard, now, now, fetched);
        (_ownerLsn, _owners, _steps, _readBytes, Seen, IsOpen) = (_store.LastLsn.Value + 1, 0, 0, 0, Lsn.None, true);
    }

    public void Close()
    {
        (IsOpen, HasExpired, HasReadWrites, _fetched) = (false, false, false, null);
        Keyspace.Abandon();
        Writes.Clear();
        Events.Clear();
    }

    /// <summary>The writes are appended, and the last thing that was staged was a data command or its replies.</summary>
    public void NoteAppended()
    {
        if (Keyspace.HasUnstored) Keyspace.NoteStored(VersionOf(_store.Find(Keyspace.UnstoredKey)));
    }

    /// <summary>An expired key is deleted along with the other writes (S11).</summary>
    public KeyLookup Lookup(ReadOnlySpan<byte> key) => Lookup(key, _store.HashOf(key));

    private KeyLookup Lookup(ReadOnlySpan<byte> key, in KeyHash hash)
    {
        var lookup = LookupExpiredToo(hash);
        if (!lookup.IsExpired(ClusterTime)) return lookup;
        if (_view != KeyView.Committed)
        {
            if (KeyTags.HasPages(lookup.Tag)) DiscardPages(key, lookup);
            Writes.Remove(key);
            HasExpired = true;
            Notify(KeyEvent.Expired, "expired"u8, key);
        }

        return new KeyLookup(false, lookup.PendingLsn, default);
    }

    /// <summary>Gives up the pages of a key that is about to be replaced or deleted.</summary>
    public void Release(ReadOnlySpan<byte> key)
    {
        var lookup = LookupExpiredToo(_store.HashOf(key));
        if (KeyTags.HasPages(lookup.Tag)) DiscardPages(key, lookup);
    }

    /// <summary>Copies a range of a value that was just looked up. Returns false if another key has the same hash.</summary>
    /// <param name="whole">The key's hash if the range is the whole value, which may then come from the cache.</param>
    public bool TryCopy(ReadOnlySpan<byte> key, ValueLocation location, int offset, Span<byte> to, KeyHash? whole = null)
    {
        if ((_readBytes += to.Length) > ReadBytesMax && _view != KeyView.Frozen) throw StagedWrites.TooLarge();
        if (StagedWrites.Holds(location))
        {
            Writes.ValueOf(location).Slice(offset, to.Length).CopyTo(to);
            return true;
        }

        var outcome = _view == KeyView.Frozen ? ReadFromDisk(key, location, offset, to)
            : whole is { } hash ? _store.ReadWholeFromMemory(hash, location, key, to, isNewest: _view == KeyView.Newest)
            : offset == 0 ? _store.ReadFromMemory(location, key, to)
            : _store.ReadRangeFromMemory(location, key, offset, to, out _);
        if (outcome is ValueReadOutcome.NotInMemory or ValueReadOutcome.Gone)
            outcome = _fetched?.TryCopy(location, key, to, offset) ?? outcome;
        if (outcome is ValueReadOutcome.Copied or ValueReadOutcome.AnotherKey) return outcome == ValueReadOutcome.Copied;
        if (_view == KeyView.Newest) (Missing = new ValueFetch(_store)).TryAdd(location, key);
        throw new CommandInterruptedException();
    }

    public bool Owns(ReadOnlySpan<byte> key) =>
        !Command.IsReserved(key) && (Shards == 1 || HashSlot.ToShard(HashSlot.Of(key), Shards) == Shard);

    public StoredKey Find(ReadOnlySpan<byte> key)
    {
        Keyspace.Spend(1 + key.Length / 128);
        return Describe(key, Lookup(key));
    }

    public StoredKey ReadIf(ReadOnlySpan<byte> key, KeyType type, ByteBuffer to)
    {
        Keyspace.Spend(1 + key.Length / 128);
        var hash = _store.HashOf(key);
        var lookup = Lookup(key, hash);
        var stored = Describe(key, lookup);
        return !stored.Exists || stored.Type != type || TryAppendValue(key, hash, lookup, to) ? stored : default;
    }

    /// <summary>A cached page adds nothing to <see cref="Seen"/>: its head was read before, and is at least as new (C18).</summary>
    public bool TryRead(ReadOnlySpan<byte> key, ByteBuffer to)
    {
        var hash = _store.HashOf(key);
        int before = to.Length;
        if (_view == KeyView.Newest && !Writes.TryFind(hash, out _) && _store.TryReadCachedPage(hash, key, to))
        {
            Keyspace.Spend(10 + (to.Length - before) / 1024);
            return true;
        }

        var lookup = Lookup(key, hash);
        return lookup.Found && TryAppendValue(key, hash, lookup, to);
    }

    public void ReadRange(ReadOnlySpan<byte> key, int offset, Span<byte> to)
    {
        Keyspace.Spend(10 + to.Length / 1024);
        if (!TryCopy(key, Lookup(key).Location, offset, to)) to.Clear();
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte tag = 0, long expiresAt = 0)
    {
        Keyspace.Spend(4 + value.Length / 1024);
        if (Events.Wants(KeyEvent.New) && !Command.IsReserved(key) && !Lookup(key).Found) Events.NotifyCreated(key);
        Writes.Put(key, value, expiresAt, tag);
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        Keyspace.Spend(4);
        Writes.Remove(key);
    }

    /// <summary>A worker must leave the store's expected pages to the shard's actor.</summary>
    public void Expect(ReadOnlySpan<byte> key)
    {
        if (_view != KeyView.Frozen) _store.Expected.Add(_store.HashOf(key));
    }

    public void Prefetch()
    {
        if (_view != KeyView.Frozen) _store.Expected.Begin();
    }

    public PageOwner NewOwner() => new(_ownerLsn, _owners++);

    public void Checkpoint()
    {
        if (StopReason is { } reason) throw new CommandLimitException(reason);
        TurnSteps += Keyspace.StepsPerCheckpoint;
        if ((_steps += Keyspace.StepsPerCheckpoint) > StepsMax && _view != KeyView.Frozen) throw new CommandInterruptedException();
    }

    public void CheckClock()
    {
        if (StopReason is { } reason) throw new CommandLimitException(reason);
        if (_view != KeyView.Frozen && _clock.Now - _openedAt > ActorMicrosMax) throw new CommandInterruptedException();
    }

    public void NotifyFlushed() => Events.NoteFlush();

    public void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key)
    {
        Events.Notify(kind, name, key);
        if (IsOpen) Events.CheckSize();
    }

    private static StoredKey Describe(ReadOnlySpan<byte> key, in KeyLookup lookup) => !lookup.Found
        ? default
        : new StoredKey(true, lookup.Tag, Math.Max(0, lookup.ValueLength(key.Length)), lookup.ExpiresAt, VersionOf(lookup));

    /// <summary>An open store never uses a location for other bytes (S25), and pages change only together with their head (C18).</summary>
    private static long VersionOf(in KeyLookup lookup) =>
        !lookup.Found || StagedWrites.Holds(lookup.Location) ? 0 : ((long)lookup.Location.File << 32) | lookup.Location.Offset;

    private bool TryAppendValue(ReadOnlySpan<byte> key, in KeyHash hash, in KeyLookup lookup, ByteBuffer to)
    {
        int before = to.Length, length = Math.Max(0, lookup.ValueLength(key.Length));
        Keyspace.Spend(10 + length / 1024);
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

        lookup = _view == KeyView.Newest ? _store.Find(hash) : _store.FindCommitted(hash);
        Seen = Lsn.Max(Seen, lookup.PendingLsn);
        return lookup;
    }

    private void DiscardPages(ReadOnlySpan<byte> key, in KeyLookup lookup)
    {
        Span<byte> head = stackalloc byte[PageRange.HeadBytes];
        if (TryCopy(key, lookup.Location, 0, head)) PageRange.OfHead(head).Discard(this);
    }

    /// <summary>A merge may move the value between the lookup and the read.</summary>
    private ValueReadOutcome ReadFromDisk(ReadOnlySpan<byte> key, ValueLocation location, int offset, Span<byte> to)
    {
        while (true)
        {
            Checkpoint();
            var outcome = offset == 0
                ? _store.ReadFromDisk(location, key, to)
                : _store.ReadRangeFromDisk(location, key, offset, to, out _);
            if (outcome != ValueReadOutcome.Gone) return outcome;
            var moved = _store.FindCommitted(key);
            if (!moved.Found || moved.Location == location) throw new ValueGoneException();
            location = moved.Location;
        }
    }

    /// <summary>Numbers that no client can predict, because they come from the store's keyed hash. A simulation repeats them.</summary>
    private sealed class SecretRandom(ShardStore store, long counter) : Random
    {
        public override long NextInt64()
        {
            counter++;
            return (long)(store.HashOf(System.Runtime.InteropServices.MemoryMarshal.AsBytes([counter])).Low >> 1);
        }

        public override int Next() => (int)(NextInt64() % int.MaxValue);

        protected override double Sample() => (NextInt64() >> 10) / (double)(1L << 53);
    }
}
