using Cluster.Commands.Collections;
using Cluster.Commands.Scripting;
using Cluster.Platform.Checksums;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Levels;
using Cluster.Storage.Slots;

namespace Cluster.Commands.Notes;

/// <summary>
/// What the staged writes do to the elements of collections and journals, for the slots that ask for it (docs/design/feed.md).
/// Invariants:
/// N1 A note is stored in the record that it describes, and is dropped with the staged writes.
/// N2 It has every change of a collection and every deletion of a key, in order. The values of strings are in the record itself.
/// N3 A record that has only whole strings and deletions gets none.
/// </summary>
internal sealed class RecordNote(Keyspace keys)
{
    public const byte Version = 1;

    /// <summary>A note with <see cref="HasEdits"/>. <see cref="NewestOwner"/> follows the version.</summary>
    public const byte VersionWithEdits = 2;

    /// <summary>Leaves room for the header, and for the length of the last argument.</summary>
    public const int BytesMax = KeyOperationFormat.ValueBytesMax - 32;

    /// <summary>The item that names a key, without the name.</summary>
    private const int KeyItemBytesMax = 16;

    /// <summary>The rest is left for the other changes of the record, which end every feed of the shard if they do not fit.</summary>
    private const int WholeValuesBytesMax = BytesMax / 4 * 3;

    public static readonly PageOwner Owner = new(0, 0xFEED);

    /// <summary>Each note replaces the one before it.</summary>
    public static readonly PageKey Page = new(Owner, 0);

    /// <summary>For a record of system keys, which can hold no page.</summary>
    public static readonly byte[] SystemKey = ScriptKeys.Of("note");

    private readonly NoteWriter _items = new(BytesMax);
    private readonly ByteBuffer _name = new();

    /// <summary>The bytes for a key's database, with its space. The database is known only after the record's last swap.</summary>
    private readonly List<(int At, int Space)> _spacesAt = [];

    public bool IsOn { get; set; }

    /// <summary>All slots know the changes that came with feature level 10.</summary>
    public bool HasEdits { get; set; }

    /// <summary>The readers of these slots lack the other keys, so they need the value of a key that is renamed or copied.</summary>
    public IReadOnlyList<KeyPrefix> Prefixes { get; set; } = [];

    /// <summary>The last owner that the staged writes have made. None if they have made none.</summary>
    public PageOwner NewestOwner { get; set; }

    /// <summary>N3.</summary>
    public bool IsNeeded { get; private set; }

    /// <summary>A field has got the value that it had. Without a note, nothing in the record would show that write to an undo.</summary>
    public bool HasRewrittenField { get; set; }

    /// <summary>The record deletes these pages, with or without a note. See <see cref="MarkOf"/>.</summary>
    public List<PageKey> Replacements { get; } = [];

    public bool HasOverflowed => _items.HasOverflowed;

    public int Length => HeaderBytes + _items.Bytes.Length;

    private int HeaderBytes => HasEdits ? 1 + PageOwner.Bytes : 1;

    public static bool IsKey(ReadOnlySpan<byte> key) => key.SequenceEqual(Page.Span) || key.SequenceEqual(SystemKey);

    /// <summary>
    /// A page that never exists. Its deletion says that the record gives a key of that name a whole new value. Otherwise that would look
    /// like writes of single elements to an undo.
    /// </summary>
    public static PageKey MarkOf(ReadOnlySpan<byte> name) => new(Owner, 1 + Crc32C.Compute(name) / 2);

    /// <summary>Whether one record has made both owners. An owner from before a move can have the same LSN, but a higher number.</summary>
    public static bool IsNew(PageOwner owner, PageOwner newest) => owner.Lsn == newest.Lsn && owner.Number <= newest.Number;

    /// <summary>Its pages in the record are its changes, and the note says how to read them.</summary>
    public void StagedLargeString() => IsNeeded |= HasEdits;

    /// <summary>Only for the types that an undo takes back by element.</summary>
    public void Replaced(scoped ReadOnlySpan<byte> key, KeyType type)
    {
        if ((StoredTable.IsOfType(type) || type == KeyType.Stream) && keys.Allows(Feature.ReplacementMarks))
            Replacements.Add(MarkOf(SpaceKeys.NameOf(key)));
    }

    /// <summary>Begins an item of a key in the selected database. Null while no notes are taken.</summary>
    public NoteWriter? Begin(NoteCode code, scoped ReadOnlySpan<byte> name)
    {
        if (!IsOn) return null;
        IsNeeded = true;
        Select(Qualified(name));
        return _items.Begin(code);
    }

    /// <summary>For the head of a collection that is written or deleted. Housekeeping has no items.</summary>
    public void Add(scoped ReadOnlySpan<byte> name, NoteWriter items)
    {
        IsNeeded = true;
        if (items.HasOverflowed) _items.Overflow();
        if (items.Bytes.IsEmpty) return;
        Select(Qualified(name));
        _items.AddItems(items.Bytes);
    }

    public void Deleted(scoped ReadOnlySpan<byte> storedKey)
    {
        if (!IsOn || SpaceKeys.IsHidden(storedKey)) return;
        Select(storedKey);
        _items.Begin(NoteCode.Del);
    }

    public void Copied(scoped ReadOnlySpan<byte> from, scoped ReadOnlySpan<byte> to)
    {
        if (Begin(NoteCode.CopyFrom, to) is not null) AddKey(Qualified(from));
    }

    /// <summary>In any database, because a later swap of the same record may bring the key into a slot's own.</summary>
    public bool WantsValueOf(scoped ReadOnlySpan<byte> name)
    {
        for (int i = 0; i < Prefixes.Count; i++)
            if (Prefixes[i].Begins(SpaceKeys.NameOf(name))) return true;
        return false;
    }

    /// <summary>Notes a collection whole under its new name. False if it does not fit. Nothing is noted then, so no feed ends.</summary>
    /// <param name="replaces">A key with that name exists.</param>
    public bool TryAddWhole(scoped ReadOnlySpan<byte> name, Collection collection, bool replaces)
    {
        var items = new NoteWriter(WholeValuesBytesMax - Length - name.Length - KeyItemBytesMax);
        if (replaces) items.Begin(NoteCode.Del);
        ElementNotes.Whole(items, keys, collection);
        if (!items.HasOverflowed) Add(name, items);
        return !items.HasOverflowed;
    }

    /// <param name="databaseOf">Null for a space that a flush has abandoned.</param>
    public void WriteTo<T>(Span<byte> to, T table, Func<T, int, int?> databaseOf)
    {
        var items = to[HeaderBytes..];
        to[0] = HasEdits ? VersionWithEdits : Version;
        if (HasEdits) NewestOwner.Write(to[1..]);
        _items.Bytes.CopyTo(items);
        foreach (var (at, space) in _spacesAt) items[at] = (byte)(databaseOf(table, space) ?? DatabaseTable.None);
    }

    public void Clear()
    {
        NewestOwner = default;
        HasRewrittenField = false;
        Replacements.Clear();
        if (Replacements.Capacity > 1024) Replacements.Capacity = 0;
        if (!IsOn) return;
        _items.Clear();
        _name.Reset();
        _spacesAt.Clear();
        if (_spacesAt.Capacity > 1024) _spacesAt.Capacity = 0;
        IsNeeded = false;
    }

    private ReadOnlySpan<byte> Qualified(ReadOnlySpan<byte> name) =>
        SpaceKeys.HasHeader(name) ? name : keys.Staged.NameIn(keys.Staged.Database, name, _name);

    private void Select(scoped ReadOnlySpan<byte> storedKey)
    {
        _items.Begin(NoteCode.Key);
        AddKey(storedKey);
    }

    private void AddKey(scoped ReadOnlySpan<byte> storedKey)
    {
        var name = SpaceKeys.NameOf(storedKey);
        _items.AddKey(DatabaseTable.None, name);
        if (!HasOverflowed) _spacesAt.Add((_items.Bytes.Length - name.Length - 1, SpaceKeys.SpaceOf(storedKey)));
    }
}
