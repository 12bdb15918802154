using Cluster.Shards.Slots.Changes;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Time;

namespace Cluster.Actors.Slots.Changes;

/// <summary>Iterates in place over the key changes in committed records. It skips records that change no key.</summary>
/// <param name="database">Null for all databases.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public struct ChangeReader(CommittedRecords records, int? database = 0)
{
    private int _record;
    private int _operation;

    /// <summary>A copy of the reader may look ahead, so reading changes nothing that they share.</summary>
    private List<Change>? _ofDatabases;

    private int _ofDatabasesRead;

    /// <exception cref="ChangeFeedException">The slot has passed the change, or a swap has ended the feed of one database.</exception>
    public bool TryNext(out Change change)
    {
        if (!TryParseNext(out change)) return false;
        if (change.Lsn > records.SlotPosition) return true;
        throw new ChangeFeedException($"the replication slot has passed the change at LSN {change.Lsn} of shard {records.Shard}, which "
            + "follows the requested position: start again from a full copy, or read without a position to skip to the slot's",
            isTransient: false);
    }

    private bool TryParseNext(out Change change)
    {
        var bytes = records.Bytes;
        while (_record < bytes.Length)
        {
            var record = RecordView.FromTrusted(bytes.Span.Slice(_record, RecordView.LengthAt(bytes.Span[_record..])));
            if (_operation == 0) _ofDatabases ??= DatabaseChanges.Of(records.Shard, records.Keys, record, database);
            bool hasKey = record.Kind == RecordKind.Keys && TrySkipHidden(record.Payload);
            if (_ofDatabasesRead < _ofDatabases?.Count)
            {
                change = _ofDatabases[_ofDatabasesRead++] with { EndsRecord = _ofDatabasesRead == _ofDatabases.Count && !hasKey };
                return true;
            }

            if (hasKey)
            {
                change = Operation(bytes, record);
                return true;
            }

            (_operation, _ofDatabases, _ofDatabasesRead) = (0, null, 0);
            _record += record.Length;
        }

        change = default;
        return false;
    }

    /// <summary>Moves past hidden and abandoned keys, and those of other databases. Returns false at the end of the record.</summary>
    private bool TrySkipHidden(ReadOnlySpan<byte> payload)
    {
        while (_operation < payload.Length)
        {
            var operation = OperationAt(payload);
            bool isWanted = database is null ? operation.Database != DatabaseTable.None : operation.Database == database;
            if (isWanted && !SpaceKeys.IsHidden(operation.Key)) return true;
            _operation += operation.Length;
        }

        return false;
    }

    private readonly KeyOperationView OperationAt(ReadOnlySpan<byte> payload)
    {
        bool isWhole = KeyOperationView.TryParse(payload[_operation..], out var operation);
        Invariant.Check(isWhole, "committed records were validated when they were appended");
        return operation;
    }

    private Change Operation(ReadOnlyMemory<byte> bytes, in RecordView record)
    {
        var operation = OperationAt(record.Payload);
        int key = _record + record.PayloadOffset + _operation + operation.Length - operation.Key.Length - operation.Value.Length;
        _operation += operation.Length;
        long expiresAt = operation.HasExpiry ? HybridClock.Shift(operation.ExpiresAt, -records.ExpiryOffset) : 0;
        var value = operation.Tag == 0 ? bytes.Slice(key + operation.Key.Length, operation.Value.Length) : default;
        var head = operation.Tag == StringHead.Tag ? StringHead.Read(operation.Value) : default;
        if (head is { BaseBytes: > 0, PatchesEnd: 0 }) value = BaseOf(head, bytes.Slice(_record, record.Length)[record.PayloadOffset..]);
        return new Change(
            records.Shard, record.Lsn, record.Term, record.Timestamp,
            operation.Kind == KeyOperationKind.Put ? ChangeKind.Put : ChangeKind.Delete,
            bytes.Slice(key, operation.Key.Length)[^SpaceKeys.NameOf(operation.Key).Length..], value, expiresAt,
            EndsRecord: !TrySkipHidden(record.Payload), KeyTags.TypeOf(operation.Tag))
        {
            Database = operation.Database,
            OmittedBytes = value.IsEmpty ? head.Length : 0,
        };
    }

    /// <summary>The record that sets a large string has its base right after its head. Empty for any other record.</summary>
    private readonly ReadOnlyMemory<byte> BaseOf(StringHead head, ReadOnlyMemory<byte> payload) =>
        KeyOperationView.TryParse(payload.Span[_operation..], out var next) && next.Key.SequenceEqual(head.Base.Span)
            ? payload.Slice(_operation + next.Length - next.Value.Length, next.Value.Length)
            : default;
}
