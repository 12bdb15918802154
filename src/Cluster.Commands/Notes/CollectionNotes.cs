using Cluster.Commands.Collections;

namespace Cluster.Commands.Notes;

/// <summary>
/// The changes of one open collection. They enter the <see cref="RecordNote"/> when the collection is staged, or are dropped with it.
/// A change is noted before it is made.
/// </summary>
internal sealed class CollectionNotes(Keyspace keys, Collection collection)
{
    private const long Unknown = -1;

    /// <summary>The key's expiry time as a consumer has it.</summary>
    private long _expiresAt;

    /// <summary>One item stands for the removals that are under way.</summary>
    private bool _removesByValue;

    /// <summary>It is noted whole when it is staged.</summary>
    public bool IsReplaced { get; set; }

    public bool IsOn => keys.Note.IsOn && (collection.HasKey || collection.Existed) && !IsReplaced;

    private NoteWriter? Written { get; set; }

    private NoteWriter Items => Written ??= new NoteWriter(RecordNote.BytesMax);

    /// <summary>Null while no notes are taken.</summary>
    public NoteWriter? Begin(NoteCode code)
    {
        if (!IsOn) return null;
        // A consumer drops a collection with its last element, even if the same command adds another.
        if (_expiresAt != 0 && (collection.Type == KeyType.List ? collection.Tree.Count : collection.Table.Count) == 0
            && collection.Type is not (KeyType.Stream or KeyType.Json))
            _expiresAt = Unknown;
        return Items.Begin(code);
    }

    /// <summary>For a list.</summary>
    public void Inserting(long rank, scoped ReadOnlySpan<byte> element)
    {
        if (!IsOn) return;
        if (rank == collection.Tree.Count) Begin(NoteCode.RPush)!.Add(element);
        else if (rank == 0) Begin(NoteCode.LPush)!.Add(element);
        else Begin(NoteCode.LInsertAt)!.Add(rank).Add(element);
    }

    /// <summary>For any tree. Only a list is changed by ranks alone, so the other types take their own notes.</summary>
    public void Removing(long rank, long count)
    {
        if (!IsOn || collection.Type != KeyType.List || count == 0 || _removesByValue) return;
        if (rank == 0) Begin(NoteCode.LPop)!.Add(count);
        else if (rank + count == collection.Tree.Count) Begin(NoteCode.RPop)!.Add(count);
        else for (; count > 0; count--) Begin(NoteCode.LRemAt)!.Add(rank);
    }

    /// <summary>For a list, before the removals of one LREM.</summary>
    public void BeginRemovingByValue(long count, scoped ReadOnlySpan<byte> element)
    {
        _removesByValue = keys.Note.HasEdits;
        if (_removesByValue) Begin(NoteCode.LRem)?.Add(count).Add(element);
    }

    public void EndRemovingByValue() => _removesByValue = false;

    /// <summary>For any table. A field keeps its expiry time, which HSET would remove.</summary>
    public void Setting(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        if (!IsOn) return;
        if (collection.Type == KeyType.Set) Begin(NoteCode.SAdd)!.Add(key);
        if (collection.Type != KeyType.Hash) return;
        Begin(NoteCode.HSet)!.Add(key).Add(value);
        if (collection.Expiries.Of(key) is not 0 and var at) Begin(NoteCode.HPExpireAt)!.AddFieldExpiry(keys, key, at);
    }

    /// <summary>For any table.</summary>
    public void Removing(scoped ReadOnlySpan<byte> key)
    {
        if (collection.Type is KeyType.Hash or KeyType.Set) Begin(collection.Type == KeyType.Set ? NoteCode.SRem : NoteCode.HDel)?.Add(key);
    }

    public void Loaded() => _expiresAt = collection.ExpiresAt;

    public void Save()
    {
        if (keys.Note.IsOn)
        {
            if (IsReplaced) NoteWhole();
            else if (!collection.IsEmpty && collection.ExpiresAt != _expiresAt) ElementNotes.Expiry(Items, keys, collection.ExpiresAt);
            keys.Note.Add(collection.Key.Span, Items);
        }

        Reset();
        _expiresAt = collection.ExpiresAt;
    }

    public void Reset()
    {
        (IsReplaced, _expiresAt, _removesByValue) = (false, 0, false);
        Written?.Clear();
    }

    private void NoteWhole()
    {
        Items.Clear();
        if (collection.Existed) Items.Begin(NoteCode.Del);
        ElementNotes.Whole(Items, keys, collection);
    }
}
