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

            if (record.Kind == RecordKind.Keys && _operation < record.Payload.Length)
            {
                change = Operation(bytes, record);
                // A record never mixes system keys with others.
                if (SystemKeys.Contains(change.Key.Span) || PageKey.Is(change.Key.Span)) continue;
                return true;
            }

            _operation = 0;
            _record += record.Length;
        }

        change = default;
        return false;
    }

    private Change Operation(ReadOnlyMemory<byte> bytes, in RecordView record)
    {
        bool isWhole = KeyOperationView.TryParse(record.Payload[_operation..], out var operation);
        Invariant.Check(isWhole, "committed records were validated when they were appended");
        int key = _record + record.PayloadOffset + _operation + operation.Length - operation.Key.Length - operation.Value.Length;
        _operation += operation.Length;
        long expiresAt = operation.HasExpiry ? HybridClock.Shift(operation.ExpiresAt, -records.ExpiryOffset) : 0;
        return new Change(
            records.Shard, record.Lsn, record.Term, record.Timestamp,
            operation.Kind == KeyOperationKind.Put ? ChangeKind.Put : ChangeKind.Delete,
            bytes.Slice(key, operation.Key.Length), bytes.Slice(key + operation.Key.Length, operation.Value.Length), expiresAt,
            _operation == record.Payload.Length);
    }
}
