using Cluster.Commands.Collections;
using Cluster.Commands.Json;
using Cluster.Commands.Scripting;
using Cluster.Commands.Streams;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Levels;

namespace Cluster.Commands.Execution;

/// <summary>
/// The keys of a shard as data commands use them (docs/design/collections.md). It opens collections, and stages their changes when the
/// command ends. It is reused from command to command, by one thread at a time.
/// Invariant: every page belongs to the head of exactly one key, or to a garbage marker.
/// </summary>
internal sealed class Keyspace
{
    /// <summary>A step is about 100 ns of work.</summary>
    public const int StepsPerCheckpoint = 4096;

    private const int KeptMax = 16;

    /// <summary>Several times what a record or a reply holds. Changed pages stay in memory until their command ends.</summary>
    private const long EntryBytesMax = 384L << 20;

    private readonly List<Collection> _open = [];
    private readonly Stack<Collection> _spare = [];
    private readonly List<ByteBuffer> _buffers = [];

    /// <summary>The open collections that were given a key, apart from <see cref="_firstNamed"/>.</summary>
    private readonly Dictionary<int, Collection> _byName = [];

    private Collection? _firstNamed;

    /// <summary>C28: a large list or stream as its last command has left it. The next one reads fewer pages.</summary>
    private Collection? _kept;

    private int _buffersUsed;
    private long _steps;
    private long _entryBytes;
    private volatile ScriptKind _runningScript;

    public Keyspace(IStagedKeys staged, IShardCommands commands)
    {
        Staged = staged;
        Commands = commands;
        Note = new RecordNote(this);
    }

    public IStagedKeys Staged { get; }

    public IShardCommands Commands { get; }

    public ScriptHost Scripts { get => field ??= new ScriptHost(); set; }

    /// <summary>An end buffer moves to the pages before it exceeds this (C30).</summary>
    internal int EndBufferBytesMax { get; set; } = Tree.BufferBytesMax;

    /// <summary>Whether large strings are written in pages (C35).</summary>
    internal bool PagesStrings => !KeepsStringsWhole();

    /// <summary>Whether a reader of the shard's log needs each string in one piece.</summary>
    internal Func<bool> KeepsStringsWhole { get; set; } = static () => false;

    /// <summary>Whether a string gets a head when its expiry is renewed (C38).</summary>
    internal Func<bool> SplitsRenewed { get; set; } = static () => true;

    /// <summary>What the cluster's feature level allows.</summary>
    internal Func<Feature, bool> Allows { get; set; } = static _ => true;

    /// <inheritdoc cref="StringHead.PageBits"/>
    internal int StringPageBits { get; set; } = StoredString.DefaultPageBits;

    /// <summary>A longer object, array or string of a document is spread.</summary>
    internal int JsonFlatBytesMax { get; set; } = SpreadValues.DefaultFlatBytesMax;

    /// <summary>A range of more entries goes to the <see cref="Trash"/>.</summary>
    internal int RemovedAtOnceMax { get; set; } = Trash.DefaultRemovedAtOnceMax;

    internal RecordNote Note { get; }

    internal RecentPolls Polls => field ??= new RecentPolls(this);

    /// <summary>The reply of a command that a script calls.</summary>
    internal ReplyBuffer ScriptReply => field ??= new ReplyBuffer(this);

    /// <summary>The shard's actor reads it while a worker runs the command.</summary>
    public ScriptKind RunningScript { get => _runningScript; internal set => _runningScript = value; }

    public Random Random => Staged.Random;

    /// <summary>The time of day in ms since 1970. It stands still within a transaction or script.</summary>
    public long NowMillis => Staged.TimeOfDay / 1000;

    /// <summary>`maxmemory` is reached, and the running script has not begun to write.</summary>
    internal bool RefusesData { get; set; }

    /// <summary>`maxmemory-policy` is not `noeviction`.</summary>
    internal bool MayEvict { get; set; }

    /// <summary>The last command was a script with the flag `allow-oom`.</summary>
    internal bool MayUseReserve { get; set; }

    /// <summary>Null unless the running command may block. In a transaction or script none may.</summary>
    public WaitRequest? Wait { get; set; }

    /// <summary>The next command names the same key and no other. The end of this one may then leave its collection open.</summary>
    public bool KeepsOpen { get; set; }

    /// <summary>The expiry times that the running command sets are held (<see cref="HeldExpiry"/>).</summary>
    internal bool HoldsExpiry { get; set; }

    /// <summary>An import repeats a command of its source, which has judged the command's conditions by its own clock.</summary>
    internal bool IsReplaying => HoldsExpiry;

    /// <summary>The last command has left a collection that can be kept once its version is known. See <see cref="NoteStored"/>.</summary>
    public bool HasUnstored => _kept is { StoredVersion: 0 };

    public ReadOnlySpan<byte> UnstoredKey => _kept!.Key.Span;

    /// <summary>Pages that no collection uses.</summary>
    internal Stack<Page> SparePages { get; } = [];

    internal PagesAhead Ahead { get; } = new();

    /// <summary>For building one entry or head.</summary>
    internal ByteBuffer Scratch { get; } = new();

    /// <summary>Counts work. Collections and replies count theirs; any other long loop must call this.</summary>
    public void Spend(long steps = 1)
    {
        if ((_steps += steps) < StepsPerCheckpoint) return;
        (long checkpoints, _steps) = Math.DivRem(_steps, StepsPerCheckpoint);
        for (; checkpoints > 0; checkpoints--) Staged.Checkpoint();
    }

    /// <summary>Ends the command, and its transaction or script, if an older node could not read what it would write.</summary>
    public void Require(Feature feature, string subject)
    {
        if (!Allows(feature)) throw new CommandLimitException($"ERR {subject} needs {Features.Lacking(feature)}");
    }

    /// <summary>An empty buffer that is the caller's until the command ends, or until a script calls its next command.</summary>
    public ByteBuffer RentBuffer()
    {
        if (_buffersUsed == _buffers.Count) _buffers.Add(new ByteBuffer());
        return _buffers[_buffersUsed++];
    }

    /// <summary>Does not see what the current command has done to an open collection.</summary>
    public StoredKey Find(ReadOnlySpan<byte> key) => Staged.Find(key);

    /// <summary>Gives a string that has pages its own length, in place of that of its head.</summary>
    internal StoredKey Measure(ReadOnlySpan<byte> key, StoredKey stored) =>
        stored.Tag == StringHead.Tag ? stored with { Length = new StoredString(this, key, stored).Length } : stored;

    /// <summary>Appends a string. Returns false if the key is missing or has another type.</summary>
    internal bool TryReadString(ReadOnlySpan<byte> key, ByteBuffer to)
    {
        int before = to.Length;
        var stored = Staged.ReadIf(key, KeyType.String, to);
        if (stored.Tag != StringHead.Tag) return stored is { Exists: true, Type: KeyType.String };
        var text = new StoredString(this, key, stored);
        to.Truncate(before);
        Staged.UseMemory(text.Length);
        text.Read(0, to.Reserve(text.Length));
        Staged.UseMemory(-text.Length);
        return true;
    }

    /// <summary>A copy of a string, or of a collection's head, in a rented buffer; empty if the key does not exist.</summary>
    public ByteBuffer ReadString(ReadOnlySpan<byte> key)
    {
        var buffer = RentBuffer();
        if (!TryReadString(key, buffer)) Staged.TryRead(key, buffer);
        return buffer;
    }

    /// <summary>A copy of what the key itself holds, which may be a head.</summary>
    internal ByteBuffer ReadStored(ReadOnlySpan<byte> key)
    {
        var buffer = RentBuffer();
        Staged.TryRead(key, buffer);
        return buffer;
    }

    /// <summary>Appends the value of a hash's field. The hash does not stay open, so a command may read very many.</summary>
    public bool TryReadField(ReadOnlySpan<byte> key, ReadOnlySpan<byte> field, ByteBuffer to)
    {
        if (Peek(key) is not { } hash) return false;
        hash.Expiries.Expire();
        bool found = hash.Table.TryFind(field, out var entry);
        if (found) to.Append(entry.Value);
        EndPeek(hash);
        return found;
    }

    /// <summary>The key's own expiry time. A hash whose fields all expire may be stored with an earlier one.</summary>
    public long ExpiryOf(ReadOnlySpan<byte> key, StoredKey stored)
    {
        if (stored.Tag != KeyTags.EndsWithFields || Peek(key) is not { } hash) return stored.ExpiresAt;
        long at = hash.ExpiresAt;
        EndPeek(hash);
        return at;
    }

    /// <summary>Loads a collection that is not open, and expires no field. Nothing may be opened before <see cref="EndPeek"/>.</summary>
    internal Collection? Peek(ReadOnlySpan<byte> key, KeyType type = KeyType.Hash)
    {
        Scratch.Clear();
        var stored = Staged.ReadIf(key, type, Scratch);
        if (stored.Type != type) return null;
        var collection = Create(type);
        collection.Key.Assign(key);
        collection.Load(Scratch.Span, stored.ExpiresAt);
        return collection;
    }

    internal void EndPeek(Collection collection)
    {
        if (collection.IsChanged) collection.Save();
        _open.RemoveAt(_open.Count - 1);
        collection.Reset();
        _spare.Push(collection);
    }

    /// <summary>Replaces whatever the key holds.</summary>
    public void SetString(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt = 0)
    {
        Release(key);
        StoredString.Put(this, key, value, expiresAt, StoredString.SetPagesMax);
    }

    /// <summary>
    /// Returns null if the key has another type. A missing key opens as an empty collection, which exists once it is changed and not
    /// empty. A key that is opened twice gives the same object. It is valid until the command ends.
    /// </summary>
    public Collection? Open(ReadOnlySpan<byte> key, KeyType type)
    {
        if (FindOpen(key) is { } open) return open.Type == type ? open : null;
        if (_kept is { StoredVersion: not 0 } kept && kept.Type == type && key.SequenceEqual(kept.Key.Span) && TryReopen(kept)) return kept;
        Scratch.Clear();
        var stored = Staged.ReadIf(key, type, Scratch);
        if (stored.Exists && stored.Type != type) return null;
        var collection = Create(type);
        Name(collection, key);
        if (stored.Exists) collection.Load(Scratch.Span, stored.ExpiresAt);
        collection.StoredVersion = stored.Version;
        collection.Expiries.Expire();
        return collection;
    }

    /// <summary>A collection without a key. It is dropped when the command ends, unless it is passed to <see cref="Store"/>.</summary>
    public Collection Create(KeyType type)
    {
        var collection = _spare.TryPop(out var spare) ? spare : new Collection(this);
        collection.Type = type;
        _open.Add(collection);
        return collection;
    }

    /// <summary>Replaces whatever the key holds by a collection from <see cref="Create"/>. An empty one only deletes the key.</summary>
    public void Store(ReadOnlySpan<byte> key, Collection collection, long expiresAt = 0)
    {
        if (Delete(key) && collection.IsEmpty) Notify(KeyEvent.Generic, "del"u8, key);
        Name(collection, key);
        collection.ExpiresAt = expiresAt;
        collection.IsChanged = collection.Notes.IsReplaced = true;
        Note.Replaced(key, collection.Type);
    }

    /// <summary>Like <see cref="Store"/>, for a missing key or one of that type. It is not deleted, and keeps its expiry.</summary>
    public void Overwrite(ReadOnlySpan<byte> key, Collection collection)
    {
        Release(key);
        Name(collection, key);
        collection.ExpiresAt = Staged.Find(key).ExpiresAt;
        collection.IsChanged = collection.Notes.IsReplaced = true;
    }

    /// <summary>Returns false if the key does not exist. A collection that is open under it must not be used afterwards.</summary>
    public bool Delete(ReadOnlySpan<byte> key)
    {
        if (!Release(key)) return false;
        Staged.Delete(key);
        return true;
    }

    /// <summary>Moves a key that exists and is not open to another name, with its expiry. The pages stay where they are.</summary>
    public void Rename(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        var stored = Staged.Find(from);
        if (TryCopyString(from, to, stored, deletes: true)) return;
        var value = ReadStored(from);
        bool replaces = Release(to);
        // A large string that is new in this record is read from it whole.
        if (stored.Type != KeyType.String) NoteCopy(from, to, stored.Type, replaces);
        else if (!RecordNote.IsNew(StringHead.Read(value.Span).Owner, Note.NewestOwner)) Note.Copied(from, to);
        Note.Replaced(to, stored.Type);
        Staged.Delete(from);
        Staged.Put(to, value.Span, stored.Tag, stored.ExpiresAt);
        Retime(to, stored.Tag, value.Span);
    }

    /// <summary>Copies a key that exists to another name, with its expiry.</summary>
    public void Copy(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        var stored = Staged.Find(from);
        if (TryCopyString(from, to, stored, deletes: false)) return;
        var value = ReadStored(from);
        bool replaces = Release(to);
        if (stored.Type != KeyType.String) NoteCopy(from, to, stored.Type, replaces);
        Note.Replaced(to, stored.Type);
        if (KeyTags.HasPages(stored.Tag)) PageRange.CopyPages(this, value.Span);
        Staged.Put(to, value.Span, stored.Tag, stored.ExpiresAt);
        Retime(to, stored.Tag, value.Span);
    }

    public void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key) => Staged.Notify(kind, name, key);

    /// <summary>Stages the changes of the open collections, and closes them.</summary>
    public void EndCommand()
    {
        if (KeepsOpen && _open is [{ HasKey: true, Existed: true, IsEmpty: false }])
        {
            ReturnBuffers();
            return;
        }

        foreach (var collection in _open)
            if (collection is { HasKey: true, IsChanged: true }) collection.Save();
        var kept = _open is [var only] && only.TrySettle() ? only : null;
        if (kept is not null) _open.Clear();
        Abandon();
        if (kept is null) return;
        DropKept();
        _kept = kept;
    }

    /// <summary>
    /// The writes are in the store, and nothing was staged for <see cref="UnstoredKey"/> after the last command. It has this version now.
    /// </summary>
    public void NoteStored(long version) => _kept!.StoredVersion = version;

    /// <summary>Closes the open collections without staging their changes.</summary>
    public void Abandon()
    {
        if (HasUnstored) DropKept();
        foreach (var collection in _open)
        {
            if (_spare.Count == KeptMax) break;
            collection.Reset();
            _spare.Push(collection);
        }

        _open.Clear();
        Ahead.Clear();
        _byName.Clear();
        if (_entryBytes > 0) Staged.UseMemory(-_entryBytes);
        (_firstNamed, _entryBytes) = (null, 0);
        if (_open.Capacity > 1024)
        {
            _open.Capacity = 0;
            _byName.TrimExcess();
        }

        ReturnBuffers();
    }

    /// <summary>Counts a new entry of any open collection.</summary>
    internal void NoteEntry(long bytes)
    {
        Spend(1 + bytes / 256);
        Staged.UseMemory(bytes);
        if ((_entryBytes += bytes) > EntryBytesMax)
            throw new CommandLimitException($"ERR the command needs too much memory: it may build {EntryBytesMax >> 20} MiB of elements");
    }

    /// <summary>For a collection that still has its former name.</summary>
    private void NoteCopy(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, KeyType type, bool replaces)
    {
        bool isNoted = false;
        if (Note.WantsValueOf(to) && Peek(from, type) is { } collection)
        {
            isNoted = Note.TryAddWhole(to, collection, replaces);
            EndPeek(collection);
        }

        if (!isNoted) Note.Copied(from, to);
    }

    private void Retime(ReadOnlySpan<byte> renamed, byte tag, ReadOnlySpan<byte> head)
    {
        if (Collection.HasTrash(head)) Open(renamed, KeyTags.TypeOf(tag))!.Trash.Renamed();
        if (!KeyTags.HasFieldExpiry(tag) || Peek(renamed) is not { } hash) return;
        hash.Expiries.Renamed();
        EndPeek(hash);
    }

    /// <summary>Returns false if the key has a head that can be used as it is.</summary>
    private bool TryCopyString(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, StoredKey stored, bool deletes)
    {
        if (stored.Type != KeyType.String || (stored.Tag == StringHead.Tag && PagesStrings)) return false;
        var value = ReadString(from);
        Release(to);
        if (deletes) Delete(from);
        StoredString.Put(this, to, value.Span, stored.ExpiresAt, deletes ? StoredString.ChangedPagesMax : StoredString.SetPagesMax);
        return true;
    }

    private bool TryReopen(Collection kept)
    {
        if (Staged.Find(kept.Key.Span).Version != kept.StoredVersion) return false;
        _kept = null;
        _open.Add(kept);
        Index(kept);
        return true;
    }

    private void DropKept()
    {
        if (_kept is not null && _spare.Count < KeptMax)
        {
            _kept.Reset();
            _spare.Push(_kept);
        }

        _kept = null;
    }

    private void ReturnBuffers()
    {
        if (_buffers.Count > KeptMax) _buffers.RemoveRange(KeptMax, _buffers.Count - KeptMax);
        for (int i = 0; i < Math.Min(_buffersUsed, KeptMax); i++) _buffers[i].Reset();
        _buffersUsed = 0;
        Scratch.Reset();
    }

    /// <summary>Gives up what the key holds, before it is replaced or deleted. Returns false if it does not exist.</summary>
    private bool Release(ReadOnlySpan<byte> key)
    {
        if (FindOpen(key) is { } open) open.HasKey = false;
        var stored = Staged.Find(key);
        if (KeyTags.HasPages(stored.Tag)) Staged.DiscardPages(key);
        return stored.Exists;
    }

    private void Name(Collection collection, ReadOnlySpan<byte> key)
    {
        collection.Key.Assign(key);
        collection.HasKey = true;
        Index(collection);
    }

    private void Index(Collection collection)
    {
        if ((_firstNamed ??= collection) == collection) return;
        int hash = HashOf(collection.Key.Span);
        collection.SameHash = _byName.GetValueOrDefault(hash);
        _byName[hash] = collection;
    }

    private Collection? FindOpen(ReadOnlySpan<byte> key)
    {
        if (_firstNamed is { HasKey: true } first && key.SequenceEqual(first.Key.Span)) return first;
        if (_byName.Count == 0) return null;
        var open = _byName.GetValueOrDefault(HashOf(key));
        while (open is not null && !(open.HasKey && key.SequenceEqual(open.Key.Span))) open = open.SameHash;
        return open;
    }

    private static int HashOf(ReadOnlySpan<byte> key)
    {
        var hash = default(HashCode);
        hash.AddBytes(key);
        return hash.ToHashCode();
    }
}
