using Cluster.Actors.Shards;
using Cluster.Storage;
using Cluster.Storage.Keys;
using Cluster.Storage.Time;

namespace Cluster.Actors.Slots.Changes;

/// <summary>Iterates in place over the key changes in committed records. It skips records that change no key.</summary>
public struct ChangeReader(CommittedRecords records)
{
    private int _record;
    private int _operation;

    public bool TryNext(out Change change)
    {
        var bytes = records.Bytes;
        while (_record < bytes.Length)
        {
            var record = RecordView.FromTrusted(bytes.Span.Slice(_record, RecordView.LengthAt(bytes.Span[_record..])));
            if (record.Kind == RecordKind.FlushKeys)
            {
                _record += record.Length;
                change = new Change(
                    records.Shard, record.Lsn, record.Term, record.Timestamp, ChangeKind.Flush, default, default, 0, EndsRecord: true);
                return true;
            }

            if (record.Kind == RecordKind.Keys && TrySkipHidden(record.Payload))
            {
                change = Operation(bytes, record);
                return true;
            }

            _operation = 0;
            _record += record.Length;
        }

        change = default;
        return false;
    }

    /// <summary>Moves past system keys, pages and garbage markers. Returns false at the end of the record.</summary>
    private bool TrySkipHidden(ReadOnlySpan<byte> payload)
    {
        while (_operation < payload.Length)
        {
            var operation = OperationAt(payload);
            if (!Command.IsReserved(operation.Key)) return true;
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
        return new Change(
            records.Shard, record.Lsn, record.Term, record.Timestamp,
            operation.Kind == KeyOperationKind.Put ? ChangeKind.Put : ChangeKind.Delete,
            bytes.Slice(key, operation.Key.Length), value, expiresAt,
            EndsRecord: !TrySkipHidden(record.Payload), KeyTags.TypeOf(operation.Tag));
    }
}
