using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Commands.Journals;
using Cluster.Commands.Notes;
using Cluster.Commands.Scripting;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Time;

namespace Cluster.Shards.Slots.Changes;

/// <summary>
/// Turns committed records into the changes of elements (docs/design/feed.md). A record gives its swaps, then its note, then its strings.
/// Invariants:
/// E1 A change that the record cannot describe ends the feed. A slot of edits gets a new copy if the note was too large.
/// E2 A flush begins its piece, so a consumer may carry it out before it stores anything of that piece.
/// E3 Nothing follows the seal of a move, and no position lies at or after it.
/// </summary>
internal sealed class ElementReader
{
    private readonly NoteWriter _items = new(int.MaxValue);

    /// <summary>The slot has the kind that knows edits.</summary>
    public bool TakesEdits { get; set; }

    /// <param name="word">A further argument, or empty.</param>
    public static void AddFlush(NoteWriter to, KeyRange keys, int? database, ReadOnlySpan<byte> word = default)
    {
        for (int one = 0; one < DatabaseTable.Count; one++)
        {
            if (!keys.Has(one) || (database ?? one) != one) continue;
            to.Begin(NoteCode.Flush, one, default).Add(keys.SlotsOf(one).First).Add(keys.SlotsOf(one).Last);
            if (!word.IsEmpty) to.Add(word);
        }
    }

    /// <summary>At least one piece.</summary>
    /// <param name="position">Where the records begin.</param>
    /// <exception cref="ChangeFeedException">E1.</exception>
    public List<FeedPiece> Read(CommittedRecords records, FeedPosition position)
    {
        List<FeedPiece> pieces = [];
        for (var rest = records.Bytes.Span; !rest.IsEmpty && position.Stage != FeedStage.Ended;)
        {
            var record = RecordView.FromTrusted(rest[..RecordView.LengthAt(rest)]);
            rest = rest[record.Length..];
            if (TakesEdits && HasLostNote(record))
            {
                if (!_items.Bytes.IsEmpty) EndPiece();
                return [.. pieces, new FeedPiece(new(FeedStage.Copying, record.Lsn.Value), [])]; // E1
            }

            var ofDatabases = DatabaseChanges.Of(records.Shard, records.Keys, record, only: null);
            if (ofDatabases is [{ Kind: ChangeKind.Flush }] && !_items.Bytes.IsEmpty) EndPiece(); // E2
            if (record.Kind is RecordKind.Keys or RecordKind.FlushKeys) _items.Begin(NoteCode.Write).Add(record.Timestamp);
            foreach (var change in ofDatabases ?? [])
            {
                if (change.Kind == ChangeKind.Flush) AddFlush(_items, records.Keys, change.Database);
                else _items.Begin(NoteCode.SwapDb, change.Database!.Value, default).Add(change.OtherDatabase!.Value);
            }

            bool seals = record.Kind == RecordKind.Keys && AddKeys(records, record);
            position = seals ? new(FeedStage.Ended) : new(FeedStage.Reading, record.Lsn.Value, record.Term.Value); // E3
        }

        EndPiece();
        return pieces;

        void EndPiece()
        {
            long behind = position.Stage == FeedStage.Ended ? 0 : Math.Max(0, records.Commit.Value - position.Lsn);
            pieces.Add(new FeedPiece(position, _items.Bytes.ToArray(), behind));
            _items.Clear();
        }
    }

    private static bool TryTake(scoped ref ReadOnlySpan<byte> rest, out KeyOperationView operation)
    {
        if (!KeyOperationView.TryParse(rest, out operation)) return false;
        rest = rest[operation.Length..];
        return true;
    }

    private static bool HasLostNote(in RecordView record)
    {
        for (var rest = record.Kind == RecordKind.Keys ? record.Payload : []; TryTake(ref rest, out var operation);)
            if (operation.Kind == KeyOperationKind.Delete && RecordNote.IsKey(operation.Key)) return true;
        return false;
    }

    private static ChangeFeedException Undescribed(CommittedRecords records, Lsn lsn, string why) =>
        new($"the write at LSN {lsn} of shard {records.Shard} {why}: start again without a cursor", isTransient: false);

    private static ChangeFeedException Unnoted(CommittedRecords records, Lsn lsn) =>
        Undescribed(records, lsn, "was made while the slot was lost or dropped, so the log lacks its elements");

    /// <summary>Returns true if the record seals the shard.</summary>
    private bool AddKeys(CommittedRecords records, in RecordView record)
    {
        bool hasNote = TryAddNote(records, record, out var newest), seals = false;
        PagedStringChanges? paged = null;
        for (var rest = record.Payload; TryTake(ref rest, out var operation);)
        {
            bool isPut = operation.Kind == KeyOperationKind.Put;
            if (SystemKeys.Contains(operation.Key))
            {
                seals |= isPut && operation.Key.SequenceEqual(MoveMark.Key) && MoveMark.Read(operation.Value).Phase == MovePhase.Sealed;
                if (isPut && !hasNote && JournalKeys.Split(operation.Key, out _, out _) == JournalKeys.Events)
                    throw Unnoted(records, record.Lsn);
                if (isPut && IsLibrary(records, operation.Key, out var library))
                    _items.Begin(NoteCode.LoadLibrary, 0, default).Add(library).Add(operation.Value);
            }
            else if (PageKey.Is(operation.Key) || operation.Database == DatabaseTable.None) continue;
            else if (isPut && operation.Tag == StringHead.Tag && newest is { } owner)
                AddEdits(records, record, operation, paged ??= PagedStringChanges.Of(record.Payload, owner));
            else if (isPut && KeyTags.TypeOf(operation.Tag) == KeyType.String) AddString(records, record, operation);
            else if (hasNote) continue;
            else if (isPut) throw Unnoted(records, record.Lsn);
            else _items.Begin(NoteCode.Del, operation.Database, SpaceKeys.NameOf(operation.Key));
        }

        return seals;
    }

    /// <summary>Also adds the deletions of libraries, because a new library may take the names of their functions.</summary>
    /// <param name="newest">Null unless the note has edits.</param>
    private bool TryAddNote(CommittedRecords records, in RecordView record, out PageOwner? newest)
    {
        newest = null;
        bool hasNote = false;
        for (var rest = record.Payload; TryTake(ref rest, out var operation);)
        {
            if (operation.Kind == KeyOperationKind.Delete && IsLibrary(records, operation.Key, out var library))
                _items.Begin(NoteCode.DeleteLibrary, 0, default).Add(library);
            if (!RecordNote.IsKey(operation.Key)) continue;
            if (operation.Kind == KeyOperationKind.Delete)
                throw Undescribed(records, record.Lsn, $"has changed more elements than fit into {RecordNote.BytesMax} bytes");
            if (operation.Value is not [RecordNote.Version or RecordNote.VersionWithEdits, .. var items])
                throw Undescribed(records, record.Lsn, "has a note of an unknown version");
            if (operation.Value[0] == RecordNote.VersionWithEdits)
            {
                newest = TakesEdits ? PageOwner.Read(items) : throw Unnoted(records, record.Lsn);
                items = items[PageOwner.Bytes..];
            }

            _items.AddItems(items);
            hasNote = true;
        }

        return hasNote;
    }

    /// <summary>Other shards than the first may have old copies of the libraries.</summary>
    private static bool IsLibrary(CommittedRecords records, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> name)
    {
        bool isSource = key.StartsWith(StoredLibraries.SourcePrefix) && records.Keys.Owns(0, slot: 0);
        name = isSource ? key[StoredLibraries.SourcePrefix.Length..] : default;
        return isSource;
    }

    private void AddString(CommittedRecords records, in RecordView record, in KeyOperationView operation)
    {
        var value = operation.Tag == StringHead.Tag ? BaseOf(records, record, StringHead.Read(operation.Value)) : operation.Value;
        _items.Begin(NoteCode.Set, operation.Database, SpaceKeys.NameOf(operation.Key)).Add(value);
        AddExpiry(records, operation);
    }

    private void AddEdits(CommittedRecords records, in RecordView record, in KeyOperationView operation, PagedStringChanges paged)
    {
        _items.Begin(NoteCode.Key).AddKey(operation.Database, SpaceKeys.NameOf(operation.Key));
        paged.Add(_items, record.Payload, StringHead.Read(operation.Value));
        AddExpiry(records, operation);
    }

    private void AddExpiry(CommittedRecords records, in KeyOperationView operation)
    {
        if (!operation.HasExpiry) return;
        long micros = HybridClock.Shift(HeldExpiry.Release(operation.ExpiresAt), -records.ExpiryOffset);
        _items.Begin(NoteCode.PExpireAt).Add((micros - 1) / 1000 + 1);
    }

    /// <summary>The repair of an expiry time writes a string with pages, but whole.</summary>
    private static ReadOnlySpan<byte> BaseOf(CommittedRecords records, in RecordView record, StringHead head)
    {
        for (var rest = record.Payload; head.PatchesEnd == 0 && TryTake(ref rest, out var operation);)
            if (operation.Key.SequenceEqual(head.Base.Span) && operation.Value.Length == head.Length) return operation.Value;
        throw Unnoted(records, record.Lsn);
    }
}
