using Cluster.Commands.Execution;
using Cluster.Commands.Journals;
using Cluster.Commands.Notes;
using Cluster.Commands.Scripting;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Time;

namespace Cluster.Shards.Slots.Changes;

/// <summary>
/// Turns committed records into the changes of elements (docs/design/feed.md). A record gives its swaps, then its note, then its strings.
/// Invariants:
/// E1 A record that does not describe all its changes gives none. It ends a feed of elements. Any other feed copies the shard again.
/// E2 A flush begins its piece, so a consumer may carry it out before it stores anything of that piece.
/// E3 Nothing follows the seal of a move, and no position lies at or after it.
/// </summary>
internal sealed class ElementReader
{
    private readonly NoteWriter _items = new(int.MaxValue);

    private enum Outcome
    {
        Added,
        Sealed,
        Unnoted,
        NoteTooLarge,
    }

    /// <summary>The slot has any other kind than elements.</summary>
    public bool TakesEdits { get; set; }

    /// <param name="word">A further argument, or empty.</param>
    public static void AddFlush(NoteWriter to, KeyRange keys, Range databases, ReadOnlySpan<byte> word = default)
    {
        for (int one = databases.Start.Value; one < databases.End.Value; one++)
        {
            if (!keys.Has(one)) continue;
            to.Begin(NoteCode.Flush, one, default).Add(keys.SlotsOf(one).First).Add(keys.SlotsOf(one).Last);
            if (!word.IsEmpty) to.Add(word);
        }
    }

    public static bool Seals(in KeyOperationView put) =>
        put.Key.SequenceEqual(MoveMark.Key) && MoveMark.Read(put.Value).Phase == MovePhase.Sealed;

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
            var ofDatabases = DatabaseChanges.Of(record);
            if (ofDatabases is [{ SwappedWith: null }] && !_items.Bytes.IsEmpty) EndPiece(_items.Bytes.Length); // E2
            int earlierBytes = _items.Bytes.Length;
            if (record.Kind is RecordKind.Keys or RecordKind.FlushKeys) _items.Begin(NoteCode.Write).Add(record.Timestamp);
            foreach (var (database, other) in ofDatabases ?? [])
            {
                if (other is null) AddFlush(_items, records.Keys, database is { } one ? one..(one + 1) : ..records.Databases);
                else _items.Begin(NoteCode.SwapDb, database!.Value, default).Add(other.Value);
            }

            var outcome = record.Kind == RecordKind.Keys ? AddKeys(records, record) : Outcome.Added;
            if (outcome is Outcome.Unnoted or Outcome.NoteTooLarge) // E1
            {
                if (!TakesEdits) throw Undescribed(records, record.Lsn, ReasonFor(outcome));
                if (earlierBytes > 0) EndPiece(earlierBytes);
                _items.Clear();
                return [.. pieces, new FeedPiece(new(FeedStage.Copying, record.Lsn.Value), [])];
            }

            position = outcome == Outcome.Sealed ? new(FeedStage.Ended) : new(FeedStage.Reading, record.Lsn.Value, record.Term.Value); // E3
        }

        EndPiece(_items.Bytes.Length);
        return pieces;

        void EndPiece(int bytes)
        {
            long behind = position.Stage == FeedStage.Ended ? 0 : Math.Max(0, records.Commit.Value - position.Lsn);
            pieces.Add(new FeedPiece(position, _items.Bytes[..bytes].ToArray(), behind));
            _items.Clear();
        }
    }

    private static bool TryTake(scoped ref ReadOnlySpan<byte> rest, out KeyOperationView operation)
    {
        if (!KeyOperationView.TryParse(rest, out operation)) return false;
        rest = rest[operation.Length..];
        return true;
    }

    private static ChangeFeedException Undescribed(CommittedRecords records, Lsn lsn, string why) =>
        new($"the write at LSN {lsn} of shard {records.Shard} {why}: start again from a copy", FeedFailure.Gap);

    private static string ReasonFor(Outcome outcome) => outcome == Outcome.Unnoted
        ? "was made while the slot was lost or dropped, so the log lacks its elements"
        : $"has changed more elements than fit into {RecordNote.BytesMax} bytes";

    /// <summary>A record that turns out to be undescribed leaves some of its items behind.</summary>
    private Outcome AddKeys(CommittedRecords records, in RecordView record)
    {
        var note = AddNote(records, record, out var newest);
        if (note == Outcome.NoteTooLarge) return note;
        if (newest is not null && !TakesEdits) return Outcome.Unnoted;
        bool hasNote = note == Outcome.Added, seals = false;
        PagedStringChanges? paged = null;
        for (var rest = record.Payload; TryTake(ref rest, out var operation);)
        {
            bool isPut = operation.Kind == KeyOperationKind.Put;
            if (SystemKeys.Contains(operation.Key))
            {
                seals |= isPut && Seals(operation);
                bool lacksEvents = !hasNote && JournalKeys.Split(operation.Key, out _, out _) == JournalKeys.Events;
                if (lacksEvents && (isPut || TakesEdits)) return Outcome.Unnoted;
                if (isPut && IsLibrary(records, operation.Key, out var library))
                    _items.Begin(NoteCode.LoadLibrary, 0, default).Add(library).Add(operation.Value);
            }
            else if (PageKey.Is(operation.Key) || operation.Database == DatabaseTable.None) continue;
            else if (isPut && operation.Tag == StringHead.Tag && newest is { } owner)
                AddEdits(records, record, operation, paged ??= PagedStringChanges.Of(record.Payload, owner));
            else if (isPut && KeyTags.TypeOf(operation.Tag) == KeyType.String)
            {
                if (!TryAddString(records, record, operation)) return Outcome.Unnoted;
            }
            else if (hasNote) continue;
            else if (isPut) return Outcome.Unnoted;
            else _items.Begin(NoteCode.Del, operation.Database, SpaceKeys.NameOf(operation.Key));
        }

        return seals ? Outcome.Sealed : Outcome.Added;
    }

    /// <summary>Also adds the deletions of libraries, because a new library may take the names of their functions.</summary>
    /// <param name="newest">Null unless the note has edits.</param>
    private Outcome AddNote(CommittedRecords records, in RecordView record, out PageOwner? newest)
    {
        newest = null;
        var outcome = Outcome.Unnoted;
        for (var rest = record.Payload; TryTake(ref rest, out var operation);)
        {
            if (operation.Kind == KeyOperationKind.Delete && IsLibrary(records, operation.Key, out var library))
                _items.Begin(NoteCode.DeleteLibrary, 0, default).Add(library);
            if (!RecordNote.IsKey(operation.Key)) continue;
            if (operation.Kind == KeyOperationKind.Delete) return Outcome.NoteTooLarge;
            if (operation.Value is not [RecordNote.Version or RecordNote.VersionWithEdits, .. var items])
                throw Undescribed(records, record.Lsn, "has a note of an unknown version");
            if (operation.Value[0] == RecordNote.VersionWithEdits)
            {
                newest = PageOwner.Read(items);
                items = items[PageOwner.Bytes..];
            }

            _items.AddItems(items);
            outcome = Outcome.Added;
        }

        return outcome;
    }

    /// <summary>Other shards than the first may have old copies of the libraries.</summary>
    private static bool IsLibrary(CommittedRecords records, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> name)
    {
        bool isSource = key.StartsWith(StoredLibraries.SourcePrefix) && records.Keys.Owns(0, slot: 0);
        name = isSource ? key[StoredLibraries.SourcePrefix.Length..] : default;
        return isSource;
    }

    /// <summary>Returns false if the record has only a part of the value.</summary>
    private bool TryAddString(CommittedRecords records, in RecordView record, in KeyOperationView operation)
    {
        var value = operation.Value;
        if (operation.Tag == StringHead.Tag && !TryFindBase(record, StringHead.Read(operation.Value), out value)) return false;
        _items.Begin(NoteCode.Set, operation.Database, SpaceKeys.NameOf(operation.Key)).Add(value);
        AddExpiry(records, operation);
        return true;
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
    private static bool TryFindBase(scoped in RecordView record, StringHead head, out ReadOnlySpan<byte> value)
    {
        value = default;
        for (var rest = record.Payload; head.PatchesEnd == 0 && TryTake(ref rest, out var operation);)
        {
            value = operation.Value;
            if (operation.Key.SequenceEqual(head.Base.Span) && value.Length == head.Length) return true;
        }

        return false;
    }
}
