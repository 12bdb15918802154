using Cluster.Storage.Slots;
using Cluster.Storage.Time;

namespace Cluster.Storage.Keys.Operations;

/// <summary>Validates record payloads, before a received record is appended and again on replay.</summary>
internal static class RecordRules
{
    /// <summary>
    /// Returns the number of key operations; a whole-shard mark counts as one. Throws <see cref="InvalidRecordException"/>.
    /// </summary>
    public static int Check(in RecordView record)
    {
        switch (record.Kind)
        {
            case RecordKind.Keys:
                return CountOperations(record);
            case RecordKind.NoOp or RecordKind.Time or RecordKind.FlushKeys:
                if (!record.Payload.IsEmpty)
                    throw new InvalidRecordException(record.Lsn, $"a {record.Kind} record must not have a payload");
                return record.Kind == RecordKind.FlushKeys ? 1 : 0;
            case RecordKind.Configuration or RecordKind.Topology:
                return 0;
            case RecordKind.ReplicationSlots:
                CheckSlots(record);
                return 0;
            case RecordKind.Clock:
                if (!ClockRecord.IsValid(record.Payload))
                    throw new InvalidRecordException(record.Lsn, "its payload is not a clock record of this version");
                return 0;
            default:
                throw new InvalidRecordException(record.Lsn, $"this version does not support record kind {(byte)record.Kind}");
        }
    }

    private static void CheckSlots(in RecordView record)
    {
        try
        {
            SlotRecordCodec.Check(record.Payload);
        }
        catch (ReplicationSlotFormatException error)
        {
            throw new InvalidRecordException(record.Lsn, error.Message);
        }
    }

    private static int CountOperations(in RecordView record)
    {
        var count = 0;
        for (var rest = record.Payload; !rest.IsEmpty; count++)
        {
            if (!KeyOperationView.TryParse(rest, out var operation))
                throw new InvalidRecordException(record.Lsn, $"key operation {count + 1} is malformed");
            rest = rest[operation.Length..];
        }

        if (count == 0)
            throw new InvalidRecordException(record.Lsn, "a Keys record must have at least one operation");
        return count;
    }
}
