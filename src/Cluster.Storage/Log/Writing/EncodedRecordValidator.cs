using Cluster.Platform.Checksums;

namespace Cluster.Storage.Log.Writing;

/// <summary>
/// Validates received records before any is appended. They must be complete, of known kinds, and continue the log in LSN, term and
/// timestamp.
/// </summary>
internal ref struct EncodedRecordValidator(Lsn last, Term term, long timestamp, ulong digest)
{
    public Lsn Last { get; private set; } = last;

    /// <summary>The digest that the log would have after the records.</summary>
    public ulong Digest { get; private set; } = digest;

    public void All(ReadOnlySpan<byte> records)
    {
        while (records.Length > 0)
        {
            var record = Next(records);
            Digest = XxHash64.Compute(record.Bytes, Digest);
            records = records[record.Length..];
        }
    }

    /// <summary>Validates the first record. The caller is responsible for its digest.</summary>
    public RecordView Next(ReadOnlySpan<byte> records)
    {
        var expected = Last.Next;
        if (!RecordView.TryParse(records, out var record))
            throw new InvalidRecordException(expected, "it is incomplete or malformed");
        if (record.Lsn != expected)
            throw new InvalidRecordException(expected, $"it has LSN {record.Lsn}");
        if (!RecordFormat.IsKnown(record.Kind))
            throw new InvalidRecordException(expected, $"kind {(byte)record.Kind} is not supported by this version");
        if (record.Term < term)
            throw new InvalidRecordException(expected, $"its term {record.Term} is below {term}");
        if (record.Timestamp < timestamp && record.Kind != RecordKind.Clock)
            throw new InvalidRecordException(expected, "its timestamp is older than the previous record's");
        term = record.Term;
        timestamp = record.Timestamp;
        Last = expected;
        return record;
    }
}
