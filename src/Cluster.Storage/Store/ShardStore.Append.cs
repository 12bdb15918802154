using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Log;
using Cluster.Storage.Sessions;

namespace Cluster.Storage;

/// <summary>Appends. Owner only, and never during a truncation.</summary>
/// <remarks>
/// A client's record carries its session, sequence number and reply (R11), so every replica derives the session table from its log.
/// Recovery starts from the table in the shard manifest and applies the unmerged records or their hints. Records after the commit LSN
/// that the log proves are pending. A snapshot contains the manifest and the records, and hence the table.
/// </remarks>
public sealed partial class ShardStore
{
    /// <summary>
    /// A follower accepts this multiple of the limits on pending records. A new leader can commit its inherited tail only together with the
    /// no-op that follows it, so a follower needs room for the whole tail. That tail may exceed the plain limit: after a restart, records
    /// whose commit the log had not yet stored are pending again.
    /// </summary>
    public const int FollowerShare = 8;

    /// <summary>
    /// The committed session table and its pending changes. A leader consults it before appending; only the store changes it.
    /// </summary>
    public ShardSessions Sessions => _state.Sessions;

    /// <summary>Appends the write of one key; <paramref name="expiresAt"/> in µs since 1970, 0 for never.</summary>
    public AppendResult AppendPut(
        Term term, long timestamp, scoped in SessionWrite session, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt = 0,
        byte tag = 0)
    {
        var length = KeyOperationWriter.Length(key.Length, value.Length, expiresAt);
        var refusal = Judge(operations: 1, length, lacksSpace: RefusesData && IsData(key, value));
        if (key.Length > KeyOperationFormat.KeyBytesMax || value.Length > KeyOperationFormat.ValueBytesMax)
            refusal = AppendRefusal.TooLarge;
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);

        var payload = Begin(RecordKind.Keys, term, timestamp, session, (int)length, out var opening);
        KeyOperationWriter.Write(payload, KeyOperationKind.Put, key, value, expiresAt, tag, Databases.LabelOf(key));
        var lsn = Commit(session, opening, out var record);
        var place = KeyState.Locate(record, record.Length - (int)length, (int)length, expiresAt != 0, tag);
        _state.Overlay.AddPut(_state.Hash(key), lsn, place, record.Length, expiresAt);
        return AppendResult.At(lsn);
    }

    public AppendResult AppendDelete(
        Term term, long timestamp, scoped in SessionWrite session, ReadOnlySpan<byte> key)
    {
        var length = KeyOperationWriter.Length(key.Length, 0, 0);
        var refusal = Judge(operations: 1, length);
        if (key.Length > KeyOperationFormat.KeyBytesMax)
            refusal = AppendRefusal.TooLarge;
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);

        var payload = Begin(RecordKind.Keys, term, timestamp, session, (int)length, out var opening);
        KeyOperationWriter.Write(payload, KeyOperationKind.Delete, key, default, 0, database: Databases.LabelOf(key));
        var lsn = Commit(session, opening, out var record);
        _state.Overlay.AddDelete(_state.Hash(key), lsn, record.Length);
        return AppendResult.At(lsn);
    }

    /// <summary>Appends several operations as one atomic record; keys and values are ranges of <paramref name="source"/>.</summary>
    /// <param name="hashes">Those of the operations' keys, if the caller has them.</param>
    public AppendResult AppendKeys(
        Term term, long timestamp, scoped in SessionWrite session,
        ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, ReadOnlySpan<KeyHash> hashes = default) =>
        AppendKeys(term, timestamp, session, source, operations, hashes, tail: default);

    /// <param name="tail">A large value of the last operation. It counts as the bytes after the source.</param>
    /// <param name="frees">Its puts only serve to remove data, so a shortage of space does not stop it.</param>
    internal AppendResult AppendKeys(
        Term term, long timestamp, scoped in SessionWrite session, ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations,
        ReadOnlySpan<KeyHash> hashes, ReadOnlySpan<byte> tail, bool frees = false)
    {
        ArgumentOutOfRangeException.ThrowIfZero(operations.Length);
        long length = 0;
        foreach (ref readonly var operation in operations)
        {
            if (operation.KeyLength > KeyOperationFormat.KeyBytesMax || operation.ValueLength > KeyOperationFormat.ValueBytesMax)
                return AppendResult.Refused(AppendRefusal.TooLarge);
            length += EncodedLength(operation);
        }

        var refusal = Judge(operations.Length, length, lacksSpace: RefusesData && !frees && AddsData(source, operations, tail));
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);

        var payload = Begin(RecordKind.Keys, term, timestamp, session, (int)length, out var opening);
        Span<byte> spaces = stackalloc byte[DatabaseTable.Count];
        Databases.SpacesAfter(source, tail.IsEmpty ? operations : operations[..^1], spaces);
        foreach (ref readonly var operation in operations)
        {
            var isPut = operation.Kind == KeyOperationKind.Put;
            var written = KeyOperationWriter.Write(
                payload,
                operation.Kind,
                source.Slice(operation.KeyOffset, operation.KeyLength),
                isPut ? ValueOf(operation, source, tail) : default,
                isPut ? operation.ExpiresAt : 0,
                isPut ? operation.Tag : default,
                DatabaseTable.LabelOf(source.Slice(operation.KeyOffset, operation.KeyLength), spaces));
            payload = payload[written..];
        }

        var lsn = Commit(session, opening, out var record);
        AddToOverlay(lsn, record, record.Length - (int)length, source, operations, hashes, tail);
        return AppendResult.At(lsn);
    }

    /// <summary>Empties the shard: one record, whatever the number of keys.</summary>
    public AppendResult AppendFlushKeys(Term term, long timestamp, scoped in SessionWrite session)
    {
        var refusal = Judge(operations: 1, 0);
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);
        Begin(RecordKind.FlushKeys, term, timestamp, session, 0, out var opening);
        var lsn = Commit(session, opening, out var record);
        _state.Overlay.AddFlushKeys(lsn, record.Length);
        return AppendResult.At(lsn);
    }

    /// <summary>Empties one database by giving it an empty space.</summary>
    internal AppendResult AppendFlushDatabase(Term term, long timestamp, scoped in SessionWrite session, int database, int space)
    {
        var entry = new DatabaseEntry(database, space, Source: DatabaseTable.None);
        Span<byte> value = stackalloc byte[entry.ValueBytes];
        entry.WriteValue(value);
        return AppendPut(term, timestamp, session, DatabaseEntry.KeyOf(database).Span, value);
    }

    /// <summary>Records the reply to a write that changed nothing, as a stamped no-op, so that its sequence number is in the log.</summary>
    public AppendResult AppendReply(Term term, long timestamp, scoped in SessionWrite write)
    {
        Invariant.Check(write.IsPresent, "only a session's reply is stored");
        var refusal = Judge(operations: 1, 0, lacksSpace: !HasHeadroom);
        // These records change no keys, so the overlay does not count them.
        if (refusal == AppendRefusal.None && _state.Sessions.PendingCount >= _options.PendingOperationsMax)
            refusal = AppendRefusal.PendingFull;
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);
        Begin(RecordKind.NoOp, term, timestamp, write, 0, out var opening);
        return AppendResult.At(Commit(write, opening, out _));
    }

    /// <summary>Control records are never rejected for lack of room. Throws if the log has failed.</summary>
    public Lsn AppendNoOp(Term term, long timestamp) => AppendControl(RecordKind.NoOp, term, timestamp, default, out _);

    public Lsn AppendTime(Term term, long timestamp)
    {
        var lsn = AppendControl(RecordKind.Time, term, timestamp, default, out _);
        _state.Quiet.Add(lsn);
        return lsn;
    }

    public Lsn AppendConfiguration(Term term, long timestamp, ReadOnlySpan<byte> payload)
    {
        var lsn = AppendControl(RecordKind.Configuration, term, timestamp, payload, out var written);
        _state.Configurations.Add(new ControlRecord(RecordKind.Configuration, lsn, term, written, payload.ToArray()));
        return lsn;
    }

    public Lsn AppendTopology(Term term, long timestamp, ReadOnlySpan<byte> payload)
    {
        var lsn = AppendControl(RecordKind.Topology, term, timestamp, payload, out var written);
        _state.Topologies.Add(new ControlRecord(RecordKind.Topology, lsn, term, written, payload.ToArray()));
        return lsn;
    }

    /// <summary>
    /// Appends a leader's records atomically. Throws <see cref="InvalidRecordException"/> if they are malformed or do not continue the log,
    /// and <see cref="DigestMismatchException"/> if the logs differ. Retry a rejected append (PendingFull, LogFull, DiskFull, Failed) after
    /// a commit or a flush.
    /// </summary>
    public AppendResult AppendEncoded(ReadOnlySpan<byte> records, ulong? expectedDigest)
    {
        var operations = 0;
        long bytes = 0;
        for (var rest = records; !rest.IsEmpty;)
        {
            // Unparsable bytes have no LSN, so report the position at the end of the log.
            if (!RecordView.TryParse(rest, out var record))
                throw new InvalidRecordException(LastLsn.Next, "it is incomplete or malformed");
            var changes = RecordRules.Check(record);
            operations += changes;
            bytes += changes > 0 ? record.Length : 0;
            rest = rest[record.Length..];
        }

        var refusal = JudgeAsFollower(operations, bytes);
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);
        return AppendResult.At(Log.AppendEncoded(records, expectedDigest, _state));
    }

    /// <summary>
    /// Like <see cref="AppendEncoded"/>, for a record received in chunks. The caller still owns a record that was not appended.
    /// </summary>
    public AppendResult AppendPrepared(PreparedRecord prepared, ulong? expectedDigest)
    {
        if (!RecordView.TryParse(prepared.Bytes, out var record))
            throw new InvalidRecordException(LastLsn.Next, "it is incomplete or malformed");
        var operations = RecordRules.Check(record);
        var refusal = JudgeAsFollower(operations, operations > 0 ? record.Length : 0);
        return refusal == AppendRefusal.None
            ? AppendResult.At(Log.AppendPrepared(prepared, expectedDigest, _state))
            : AppendResult.Refused(refusal);
    }

    private Span<byte> Begin(RecordKind kind, Term term, long timestamp, scoped in SessionWrite write, int payloadLength, out Lsn opening)
    {
        opening = Lsn.None;
        if (!write.IsPresent)
            return Log.Append(kind, term, timestamp, payloadLength);
        opening = _state.Sessions.OpeningOf(write.Stamp.Id);
        Span<byte> stamp = stackalloc byte[RecordStamp.BytesMax];
        var length = RecordStamp.Write(stamp, LastLsn.Next, write, opening);
        return Log.Append(kind, term, timestamp, payloadLength, stamp[..length]);
    }

    private Lsn Commit(scoped in SessionWrite write, Lsn opening, out RecordLocation record)
    {
        var lsn = Log.Commit(out record);
        if (write.IsPresent)
            _state.Sessions.Appended(lsn, Log.LastTimestamp + ExpiryOffset, write, opening);
        return lsn;
    }

    private Lsn AppendControl(RecordKind kind, Term term, long timestamp, ReadOnlySpan<byte> payload, out long written)
    {
        Invariant.Check(!_truncating, "nothing is appended during a truncation");
        payload.CopyTo(Log.Append(kind, term, timestamp, payload.Length));
        var lsn = Log.Commit(out _);
        written = Log.LastTimestamp;
        return lsn;
    }

    private void AddToOverlay(
        Lsn lsn, RecordLocation record, int offset, ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations,
        ReadOnlySpan<KeyHash> hashes, ReadOnlySpan<byte> tail)
    {
        var recordBytes = record.Length;
        _state.Overlay.Prefetch(hashes);
        for (var i = 0; i < operations.Length; i++)
        {
            ref readonly var operation = ref operations[i];
            var key = source.Slice(operation.KeyOffset, operation.KeyLength);
            var hash = hashes.IsEmpty ? _state.Hash(key) : hashes[i];
            var length = (int)EncodedLength(operation);
            if (operation.Kind == KeyOperationKind.Put)
            {
                var place = KeyState.Locate(record, offset, length, operation.ExpiresAt != 0, operation.Tag);
                _state.Overlay.AddPut(hash, lsn, place, recordBytes, operation.ExpiresAt);
                _state.CachePut(hash, place, key, ValueOf(operation, source, tail));
            }
            else
            {
                _state.Overlay.AddDelete(hash, lsn, recordBytes);
                _state.CacheDelete(hash, key);
            }

            recordBytes = 0;
            offset += length;
        }
    }

    private static ReadOnlySpan<byte> ValueOf(in KeyOperation operation, ReadOnlySpan<byte> source, ReadOnlySpan<byte> tail) =>
        operation.ValueOffset == source.Length ? tail[..operation.ValueLength] : source.Slice(operation.ValueOffset, operation.ValueLength);

    private static long EncodedLength(in KeyOperation operation) => operation.Kind == KeyOperationKind.Put
        ? KeyOperationWriter.Length(operation.KeyLength, operation.ValueLength, operation.ExpiresAt)
        : KeyOperationWriter.Length(operation.KeyLength, 0, 0);

    /// <summary>The commit or flush backlog of a healthy log is near its limit, so writes may soon be rejected. Owner only.</summary>
    public bool IsCongested => (_state.Overlay.IsNearlyFull || Log.IsNearlyFull) && Log is { Failure: null, Stall: null };

    internal bool IsShortOfSpace => Log.Shortage is not null;

    /// <summary>Every commit needs a replica without headroom, so new data would take the space that deletes need. Owner only.</summary>
    internal bool IsMajorityFull { get; set; }

    internal bool RefusesData => IsShortOfSpace || IsMajorityFull;

    /// <inheritdoc cref="SpaceGuard.HasHeadroom"/>
    internal bool HasOwnHeadroom => _options.Log.Environment.Space?.HasHeadroom != false;

    internal bool HasHeadroom => HasOwnHeadroom && !IsMajorityFull;

    /// <summary>Only such a record is refused below the low watermark: what frees space must not need it.</summary>
    internal static bool AddsData(ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, ReadOnlySpan<byte> tail = default)
    {
        foreach (ref readonly var one in operations)
        {
            if (one.Kind == KeyOperationKind.Put && IsData(source.Slice(one.KeyOffset, one.KeyLength), ValueOf(one, source, tail)))
                return true;
        }

        return false;
    }

    private static bool IsData(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        !PageKey.IsMarker(key) && !key.SequenceEqual(MoveMark.Key) && DatabaseEntry.Of(key, value) is null;

    /// <summary>Checks whether a client's record must be rejected, before anything is appended.</summary>
    private AppendRefusal Judge(int operations, long payloadLength, bool lacksSpace = false)
    {
        // Assume the longest stamp, so that the size limit does not depend on the session.
        var recordLength = payloadLength + RecordFormat.HeaderBytes + RecordStamp.BytesMax;
        if (recordLength > RecordFormat.RecordBytesMax)
            return AppendRefusal.TooLarge;
        var refusal = LogRefusal();
        if (refusal != AppendRefusal.None)
            return refusal;
        if (lacksSpace)
            return AppendRefusal.DiskFull;
        // A leader holds writes while the store is congested, and cannot know their size before. So any record fits until then.
        var hasRoom = _state.Overlay.HasRoom(operations, recordLength) || !_state.Overlay.IsNearlyFull;
        return hasRoom ? AppendRefusal.None : AppendRefusal.PendingFull;
    }

    private AppendRefusal JudgeAsFollower(int operations, long bytes) =>
        LogRefusal() is not AppendRefusal.None and var refusal ? refusal
        : Log.FillsItsMemory ? AppendRefusal.LogFull
        : operations > 0 && _keyCharge.IsOverrun ? AppendRefusal.NoMemory
        : _state.Overlay.HasRoom(operations, bytes, FollowerShare) ? AppendRefusal.None : AppendRefusal.PendingFull;

    private AppendRefusal LogRefusal()
    {
        Invariant.Check(!_truncating, "nothing is appended during a truncation");
        if (Log.Failure != null)
            return AppendRefusal.Failed;
        if (Log.Stall != null)
            return AppendRefusal.DiskFull;
        return Log.HasRoom ? AppendRefusal.None : AppendRefusal.LogFull;
    }
}
