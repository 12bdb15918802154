using System.Buffers;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Log;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Sessions;
using Cluster.Storage.Slots;
using Cluster.Storage.Time;

namespace Cluster.Storage.Store;

/// <summary>
/// Appends records to a store's log, and notes their effects as pending. It judges a record before it appends anything, so that a refusal
/// is definite. Owner only, and never during a truncation.
/// </summary>
/// <remarks>
/// A client's record carries its session, sequence number and reply (R11). So every replica derives the session table from its log, and a
/// new leader can answer a retry without applying it twice. A snapshot has the table too, in its manifest and its records.
/// </remarks>
internal sealed class RecordAppender(ShardStore store, ShardStoreOptions options, ShardLog log, KeyState state, KeyCharge keyCharge)
{
    public bool IsShortOfSpace => log.Shortage is not null;

    /// <summary>Every commit needs a replica without headroom, so new data would take the space that deletes need. Owner only.</summary>
    public bool IsMajorityFull { get; set; }

    public bool RefusesData => IsShortOfSpace || IsMajorityFull;

    /// <inheritdoc cref="SpaceGuard.HasHeadroom"/>
    public bool HasOwnHeadroom => options.Log.Environment.Space?.HasHeadroom != false;

    public bool HasHeadroom => HasOwnHeadroom && !IsMajorityFull;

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
        KeyOperationWriter.Write(payload, KeyOperationKind.Put, key, value, expiresAt, tag, store.Databases.LabelOf(key));
        var lsn = Commit(session, opening, out var record);
        var place = KeyState.Locate(record, record.Length - (int)length, (int)length, expiresAt != 0, tag);
        var hash = state.Hash(key);
        state.Overlay.AddPut(hash, lsn, place, record.Length, expiresAt);
        state.CachePut(hash, place, key, value);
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
        KeyOperationWriter.Write(payload, KeyOperationKind.Delete, key, default, 0, database: store.Databases.LabelOf(key));
        var lsn = Commit(session, opening, out var record);
        state.Overlay.AddDelete(state.Hash(key), lsn, record.Length);
        return AppendResult.At(lsn);
    }

    /// <param name="tail">A large value of the last operation. It counts as the bytes after the source.</param>
    /// <param name="frees">Its puts only serve to remove data, so a shortage of space does not stop it.</param>
    public AppendResult AppendKeys(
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
        Span<ushort> spaces = stackalloc ushort[DatabaseTable.CountMax];
        store.Databases.SpacesAfter(source, tail.IsEmpty ? operations : operations[..^1], spaces);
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

    public AppendResult AppendFlushKeys(Term term, long timestamp, scoped in SessionWrite session)
    {
        var refusal = Judge(operations: 1, 0);
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);
        Begin(RecordKind.FlushKeys, term, timestamp, session, 0, out var opening);
        var lsn = Commit(session, opening, out var record);
        state.Overlay.AddFlushKeys(lsn, record.Length);
        return AppendResult.At(lsn);
    }

    /// <summary>Empties one database by giving it an empty space.</summary>
    public AppendResult AppendFlushDatabase(Term term, long timestamp, scoped in SessionWrite session, int database, int space)
    {
        var entry = new DatabaseEntry(database, space, Source: DatabaseTable.None);
        Span<byte> value = stackalloc byte[entry.ValueBytes];
        entry.WriteValue(value);
        return AppendPut(term, timestamp, session, DatabaseEntry.KeyOf(database).Span, value);
    }

    /// <summary>Retires an abandoned space (C55). That lets merges go on, so a shortage of disk space does not stop it.</summary>
    public AppendResult AppendRetirement(Term term, long timestamp, int space)
    {
        Invariant.Check(store.Databases.DatabaseOf(space) == DatabaseTable.None, "C55: a retired space serves no database");
        var key = RetiredSpaces.KeyOf(space);
        KeyOperation[] put = [new(KeyOperationKind.Put, KeyOffset: 0, PageKey.Bytes, ValueOffset: 0, ValueLength: 0)];
        return AppendKeys(term, timestamp, session: default, key.Span, put, hashes: default, tail: default, frees: true);
    }

    public AppendResult AppendReply(Term term, long timestamp, scoped in SessionWrite write)
    {
        Invariant.Check(write.IsPresent, "only a session's reply is stored");
        var refusal = Judge(operations: 1, 0, lacksSpace: !HasHeadroom);
        // These records change no keys, so the overlay does not count them.
        if (refusal == AppendRefusal.None && state.Sessions.PendingCount >= options.PendingOperationsMax)
            refusal = AppendRefusal.PendingFull;
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);
        Begin(RecordKind.NoOp, term, timestamp, write, 0, out var opening);
        return AppendResult.At(Commit(write, opening, out _));
    }

    public Lsn AppendTime(Term term, long timestamp)
    {
        var lsn = AppendControl(RecordKind.Time, term, timestamp, default, out _);
        state.Quiet.Add(lsn);
        return lsn;
    }

    public Lsn AppendConfiguration(Term term, long timestamp, ReadOnlySpan<byte> payload)
    {
        var lsn = AppendControl(RecordKind.Configuration, term, timestamp, payload, out var written);
        state.Configurations.Add(new ControlRecord(RecordKind.Configuration, lsn, term, written, payload.ToArray()));
        return lsn;
    }

    public Lsn AppendTopology(Term term, long timestamp, ReadOnlySpan<byte> payload)
    {
        var lsn = AppendControl(RecordKind.Topology, term, timestamp, payload, out var written);
        state.Topologies.Add(new ControlRecord(RecordKind.Topology, lsn, term, written, payload.ToArray()));
        return lsn;
    }

    public Lsn AppendClock(Term term, long timestamp, ClockRecord clock)
    {
        var payload = clock.Encode();
        var lsn = AppendControl(RecordKind.Clock, term, timestamp, payload, out var written);
        state.Clocks.Add(new ControlRecord(RecordKind.Clock, lsn, term, written, payload));
        return lsn;
    }

    public Lsn AppendSlots(Term term, long timestamp, ReadOnlySpan<SlotOperation> operations)
    {
        ArgumentOutOfRangeException.ThrowIfZero(operations.Length);
        var payload = SlotRecordCodec.Encode(operations);
        SlotRecordCodec.Check(payload);
        var lsn = AppendControl(RecordKind.ReplicationSlots, term, timestamp, payload, out var written);
        state.AddSlots(lsn, written, payload);
        return lsn;
    }

    public AppendResult AppendEncoded(ReadOnlySpan<byte> records, ulong? expectedDigest)
    {
        var operations = 0;
        long bytes = 0;
        for (var rest = records; !rest.IsEmpty;)
        {
            // Unparsable bytes have no LSN, so report the position at the end of the log.
            if (!RecordView.TryParse(rest, out var record))
                throw new InvalidRecordException(log.LastLsn.Next, "it is incomplete or malformed");
            var changes = RecordRules.Check(record);
            operations += changes;
            bytes += changes > 0 ? record.Length : 0;
            rest = rest[record.Length..];
        }

        var refusal = JudgeAsFollower(operations, bytes);
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);
        return AppendResult.At(log.AppendEncoded(records, expectedDigest, state));
    }

    public AppendResult AppendPrepared(PreparedRecord prepared, ulong? expectedDigest)
    {
        if (!RecordView.TryParse(prepared.Bytes, out var record))
            throw new InvalidRecordException(log.LastLsn.Next, "it is incomplete or malformed");
        var operations = RecordRules.Check(record);
        var refusal = JudgeAsFollower(operations, operations > 0 ? record.Length : 0);
        return refusal == AppendRefusal.None
            ? AppendResult.At(log.AppendPrepared(prepared, expectedDigest, state))
            : AppendResult.Refused(refusal);
    }

    public Lsn AppendControl(RecordKind kind, Term term, long timestamp, ReadOnlySpan<byte> payload, out long written)
    {
        Invariant.Check(!store.IsTruncating, "nothing is appended during a truncation");
        payload.CopyTo(log.Append(kind, term, timestamp, payload.Length));
        var lsn = log.Commit(out _);
        written = log.LastTimestamp;
        return lsn;
    }

    /// <summary>Only such a record is refused below the low watermark: what frees space must not need it.</summary>
    public static bool AddsData(ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, ReadOnlySpan<byte> tail = default)
    {
        foreach (ref readonly var one in operations)
        {
            if (one.Kind == KeyOperationKind.Put && IsData(source.Slice(one.KeyOffset, one.KeyLength), ValueOf(one, source, tail)))
                return true;
        }

        return false;
    }

    private Span<byte> Begin(RecordKind kind, Term term, long timestamp, scoped in SessionWrite write, int payloadLength, out Lsn opening)
    {
        opening = Lsn.None;
        if (!write.IsPresent)
            return log.Append(kind, term, timestamp, payloadLength);
        opening = state.Sessions.OpeningOf(write.Stamp.Id);
        Span<byte> stamp = stackalloc byte[RecordStamp.BytesMax];
        var length = RecordStamp.Write(stamp, log.LastLsn.Next, write, opening);
        return log.Append(kind, term, timestamp, payloadLength, stamp[..length]);
    }

    private Lsn Commit(scoped in SessionWrite write, Lsn opening, out RecordLocation record)
    {
        var lsn = log.Commit(out record);
        if (write.IsPresent)
            state.Sessions.Appended(lsn, log.LastTimestamp + state.ExpiryOffset, write, opening);
        return lsn;
    }

    private void AddToOverlay(
        Lsn lsn, RecordLocation record, int offset, ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations,
        ReadOnlySpan<KeyHash> hashes, ReadOnlySpan<byte> tail)
    {
        var recordBytes = record.Length;
        state.Overlay.Prefetch(hashes);
        for (var i = 0; i < operations.Length; i++)
        {
            ref readonly var operation = ref operations[i];
            var key = source.Slice(operation.KeyOffset, operation.KeyLength);
            var hash = hashes.IsEmpty ? state.Hash(key) : hashes[i];
            var length = (int)EncodedLength(operation);
            if (operation.Kind == KeyOperationKind.Put)
            {
                var place = KeyState.Locate(record, offset, length, operation.ExpiresAt != 0, operation.Tag);
                state.Overlay.AddPut(hash, lsn, place, recordBytes, operation.ExpiresAt);
                state.CachePut(hash, place, key, ValueOf(operation, source, tail));
            }
            else
            {
                state.Overlay.AddDelete(hash, lsn, recordBytes);
                state.CacheDelete(hash, key);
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
        var hasRoom = state.Overlay.HasRoom(operations, recordLength) || !state.Overlay.IsNearlyFull;
        return hasRoom ? AppendRefusal.None : AppendRefusal.PendingFull;
    }

    private AppendRefusal JudgeAsFollower(int operations, long bytes) =>
        LogRefusal() is not AppendRefusal.None and var refusal ? refusal
        : log.FillsItsMemory ? AppendRefusal.LogFull
        : operations > 0 && keyCharge.IsOverrun ? AppendRefusal.NoMemory
        : state.Overlay.HasRoom(operations, bytes, ShardStore.FollowerShare) ? AppendRefusal.None : AppendRefusal.PendingFull;

    private AppendRefusal LogRefusal()
    {
        Invariant.Check(!store.IsTruncating, "nothing is appended during a truncation");
        if (log.Failure != null)
            return AppendRefusal.Failed;
        if (log.Stall != null)
            return AppendRefusal.DiskFull;
        return log.HasRoom ? AppendRefusal.None : AppendRefusal.LogFull;
    }
}
