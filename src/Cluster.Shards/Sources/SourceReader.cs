using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Shards.Sources;

/// <summary>
/// Turns committed records into the changes of a slot's tables (docs/design/feed.md#rows-and-documents).
/// Invariants:
/// I1 No position lies after an entry whose list is missing, or lacks changes of a followed table. A new copy begins there.
/// I2 A piece has only followed tables, and no transaction without changes.
/// </summary>
internal sealed class SourceReader(SlotSource source)
{
    private const int BucketDeletionLevel = 8;

    private readonly byte[] _entries = PageLogFormat.EntryPrefix(source.Log, level: 0);
    private readonly byte[] _changes = PageLogFormat.ChangesKey(source.Log), _head = PageLogFormat.HeadKey(source.Log);
    private readonly byte[] _deletionMark = PageLog.FirstEntryKey(source.Log, BucketDeletionLevel);
    private readonly ByteBuffer _items = new(), _place = new();

    /// <summary>The position that asks for a copy. It has the cause in place of a term, so that a cursor keeps it.</summary>
    public static FeedPosition CopyFor(FlushCause cause) => new(FeedStage.Copying, Term: (long)cause);

    /// <inheritdoc cref="ElementReader.Read"/>
    public List<FeedPiece> Read(CommittedRecords records, FeedPosition position)
    {
        for (var rest = records.Bytes.Span; !rest.IsEmpty && position.Stage != FeedStage.Ended;)
        {
            var record = RecordView.FromTrusted(rest[..RecordView.LengthAt(rest)]);
            rest = rest[record.Length..];
            int earlierBytes = _items.Length;
            var next = record.Kind == RecordKind.Keys ? Add(record) : null;
            if (next is { Stage: FeedStage.Copying } copy) // I1
            {
                _items.Truncate(earlierBytes);
                return [EndPiece(), new(copy, [])];
            }

            position = next ?? new(FeedStage.Reading, record.Lsn.Value, record.Term.Value);
        }

        return [EndPiece()];

        FeedPiece EndPiece()
        {
            long behind = position.Stage == FeedStage.Ended ? 0 : Math.Max(0, records.Commit.Value - position.Lsn);
            var piece = new FeedPiece(position, _items.Span.ToArray(), behind);
            _items.Reset();
            return piece;
        }
    }

    /// <summary>Null if the reading goes on after the record.</summary>
    private FeedPosition? Add(in RecordView record)
    {
        ReadOnlySpan<byte> entry = default, list = default, head = default;
        bool isMarked = false;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (operation.Kind != KeyOperationKind.Put || !SystemKeys.Contains(operation.Key)) continue;
            if (ElementReader.Seals(operation)) return new(FeedStage.Ended);
            if (operation.Key.StartsWith(_entries)) entry = operation.Value;
            else if (operation.Key.SequenceEqual(_changes)) list = operation.Value;
            else if (operation.Key.SequenceEqual(_head)) head = operation.Value;
            else isMarked |= operation.Key.SequenceEqual(_deletionMark);
        }

        if (!entry.IsEmpty)
        {
            Place(record, PageLogFormat.ReadEntry(level: 0, entry.ToArray()).Last);
            var cause = list is [ChangeList.Version, .. var items] ? AddItems(items) : FlushCause.Unlisted;
            return cause is { } found ? CopyFor(found) : null;
        }

        if (!(source.IsSqlite ? IsCleared(head) : isMarked)) return null;
        Place(record, entry: 0);
        ChangeItem.Write(_items, ChangeCode.Begin, _place.Span);
        ChangeItem.Write(_items, ChangeCode.Flush, second: [(byte)FlushCause.Drop]);
        return null;
    }

    /// <summary>Whether a deletion has just ended the log. Its release writes the same head without a holder.</summary>
    private static bool IsCleared(ReadOnlySpan<byte> stored) => !stored.IsEmpty
        && PageLogFormat.ReadHead(stored.ToArray()) is { Position: 0 } head && head.ClearedIn == head.Generation
        && head.Holder != Guid.Empty;

    private void Place(in RecordView record, long entry)
    {
        _place.Clear();
        new TransactionPlace(record.Timestamp, record.Lsn.Value, entry).Write(_place);
    }

    /// <summary>Returns the cause if the slot needs a copy instead.</summary>
    private FlushCause? AddItems(ReadOnlySpan<byte> items)
    {
        bool hasBegun = false, isFollowed = false;
        ChangeItem table = default;
        for (int at = 0; at < items.Length;)
        {
            var item = ChangeItem.Read(items, ref at);
            switch (item.Code)
            {
                case ChangeCode.Begin:
                    hasBegun = false;
                    break;
                case ChangeCode.Table:
                    table = item;
                    isFollowed = Follows(item);
                    break;
                case ChangeCode.Change or ChangeCode.Schema or ChangeCode.Drop:
                    if (!isFollowed) break; // I2
                    if (!hasBegun) ChangeItem.Write(_items, ChangeCode.Begin, _place.Span);
                    if (table.Code == ChangeCode.Table) table.WriteTo(_items);
                    item.WriteTo(_items);
                    hasBegun = true;
                    table = default;
                    break;
                case ChangeCode.Unlisted when !Follows(item):
                    break;
                case ChangeCode.Unlisted or ChangeCode.Flush:
                    return item.Cause;
                default:
                    return FlushCause.Unlisted;
            }
        }

        return null;
    }

    private bool Follows(ChangeItem item) => source.Follows(Encoding.UTF8.GetString(item.First));
}
