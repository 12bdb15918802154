using Cluster.Commands.Hashes;

namespace Cluster.Commands.Collections;

/// <summary>
/// An open key of any type but string: a hash table, some trees and a few bytes of state, of which each type uses what it needs.
/// The key's value is its head (docs/formats/collection.md). Small parts lie in the head, and larger ones in pages.
/// Spans that it returns are valid until it is changed. Copy them before you pass them to a change of the same collection.
/// </summary>
internal sealed class Collection
{
    public const int TreesMax = 5;

    /// <summary>A head has the second version while its first tree has an end buffer.</summary>
    private const byte Version = 1, BufferVersion = 2;

    /// <summary>In the byte of the version.</summary>
    private const byte TrashFlag = 0x80;

    internal const int HeaderBytes = 2;
    private const int PagesPart = 1, TablePart = 2, FirstTreePart = 4, StatePart = 128;

    private readonly Keyspace _keys;
    private readonly Tree?[] _trees = new Tree?[TreesMax];
    private readonly ByteBuffer _state = new();

    internal Collection(Keyspace keys)
    {
        _keys = keys;
        Pages = new PageSet(keys, this);
        Expiries = new FieldExpiries(keys, this);
        Trash = new Trash(keys, this);
        Table = new HashTable(keys, this);
        Notes = new CollectionNotes(keys, this);
    }

    public KeyType Type { get; internal set; }

    /// <summary>Its key existed when it was opened.</summary>
    public bool Existed { get; private set; }

    public HashTable Table { get; }

    /// <summary>Only a hash has any.</summary>
    internal FieldExpiries Expiries { get; }

    /// <summary>The first tree.</summary>
    public Tree Tree => TreeAt(0);

    /// <summary>The type's own bytes in the head. A collection with state exists even without elements.</summary>
    public ReadOnlySpan<byte> State
    {
        get => _state.Span;
        set
        {
            _state.Assign(value);
            IsChanged = true;
        }
    }

    public bool IsEmpty => Type == KeyType.Hash ? Table.Count == 0 : (Parts & ~PagesPart) == 0;

    /// <summary>Whether anything lies outside the head.</summary>
    public bool HasPages => Pages.HasAny;

    internal PageSet Pages { get; }

    internal Trash Trash { get; }

    internal CollectionNotes Notes { get; }

    internal ByteBuffer Key { get; } = new();

    internal bool HasKey { get; set; }

    internal bool IsChanged { get; set; }

    internal long ExpiresAt { get; set; }

    /// <summary>The <see cref="StoredKey.Version"/> that it was opened from, or that it has become. 0 if that is not known.</summary>
    internal long StoredVersion { get; set; }

    /// <summary>The next open collection whose key has the same hash code.</summary>
    internal Collection? SameHash { get; set; }

    private int Parts
    {
        get
        {
            int parts = (Pages.HasAny ? PagesPart : 0) | (Table.Count > 0 ? TablePart : 0) | (_state.Length > 0 ? StatePart : 0);
            for (int i = 0; i < TreesMax; i++)
                if (_trees[i]?.Count > 0) parts |= FirstTreePart << i;
            return parts;
        }
    }

    public Tree TreeAt(int index) => _trees[index] ??= new Tree(_keys, Pages, Trash, Notes);

    internal static bool HasTrash(ReadOnlySpan<byte> head) => (head[0] & TrashFlag) != 0;

    internal void Load(ReadOnlySpan<byte> head, long expiresAt)
    {
        if ((head[0] & ~TrashFlag) is not (Version or BufferVersion))
            throw new InvalidDataException($"a collection has the unknown version {head[0]}");
        (Existed, ExpiresAt) = (true, expiresAt);
        int parts = head[1], at = HeaderBytes;
        if ((parts & PagesPart) != 0) Pages.Load(head, ref at);
        if (HasTrash(head)) Trash.Load(head, ref at);
        if ((parts & TablePart) != 0) Table.Load(head, ref at);
        for (int i = 0; i < TreesMax; i++)
            if ((parts & (FirstTreePart << i)) != 0) TreeAt(i).Load(head, ref at);
        _state.Assign(head[at..]);
        if (Type == KeyType.Hash && _state.Length > 0) Expiries.Load(_state.Span);
        Notes.Loaded();
    }

    internal void Save()
    {
        Notes.Save();
        if (Type == KeyType.Hash) Expiries.Settle(_state);
        Trash.Settle();
        Pages.Flush();
        if (IsEmpty)
        {
            if (Expiries.Hidden > 0 || Trash.Any) Pages.Range.Discard(_keys.Staged);
            if (!Existed) return;
            _keys.Staged.Delete(Key.Span);
            _keys.Notify(KeyEvent.Generic, "del"u8, Key.Span);
            return;
        }

        var (tag, expiresAt) = Expiries.Stored > 0 ? Expiries.Save(_state) : (KeyTags.Of(Type, Pages.HasAny), ExpiresAt);
        Trash.StageTimer();
        var head = _keys.Scratch;
        head.Assign([(byte)((_trees[0] is { HasBuffer: true } ? BufferVersion : Version) | (Trash.Any ? TrashFlag : 0)), (byte)Parts]);
        if (Pages.HasAny) Pages.Save(head);
        if (Trash.Any) Trash.Save(head);
        if (Table.Count > 0) Table.Save(head);
        foreach (var tree in _trees)
            if (tree?.Count > 0) tree.Save(head);
        head.Append(_state.Span);
        _keys.Staged.Put(Key.Span, head.Span, tag, expiresAt);
    }

    /// <summary>After <see cref="Save"/>: becomes what loading its head would give. Returns false if it is not worth keeping.</summary>
    internal bool TrySettle()
    {
        // The next change of a sorted set lies in other pages.
        if (!HasKey || Type == KeyType.SortedSet || _trees[0] is not { IsDeep: true } || !Pages.TrySettle()) return false;
        if (IsChanged) StoredVersion = 0;
        (Existed, IsChanged, SameHash) = (true, false, null);
        return true;
    }

    internal void Reset()
    {
        Pages.Reset();
        Existed = HasKey = IsChanged = false;
        ExpiresAt = StoredVersion = 0;
        SameHash = null;
        Key.Reset();
        _state.Reset();
        Table.Reset();
        Expiries.Reset();
        Trash.Reset();
        Notes.Reset();
        foreach (var tree in _trees) tree?.Reset();
    }
}
