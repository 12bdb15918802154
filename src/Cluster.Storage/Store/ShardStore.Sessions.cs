using Cluster.Storage.Sessions;

namespace Cluster.Storage;

/// <summary>
/// Writes of client sessions (R11). Each record carries its session, sequence number and reply. The session table is therefore derived from
/// the log, like the keys, and every replica has it.
/// </summary>
/// <remarks>
/// After a crash the table is rebuilt up to the commit LSN that the log proves; later records are pending. Recovery starts from the table
/// in the shard manifest and applies the unmerged records or their hints. A snapshot contains the manifest and the records, and hence the
/// table. Owner only.
/// </remarks>
public sealed partial class ShardStore
{
    /// <summary>
    /// The committed session table and its pending changes. A leader consults it before appending; only the store changes it.
    /// </summary>
    public ShardSessions Sessions => _state.Sessions;

    /// <summary>Records the reply to a write that changed nothing, as a stamped no-op, so that its sequence number is in the log.</summary>
    public AppendResult AppendReply(Term term, long timestamp, scoped in SessionWrite write)
    {
        Invariant.Check(write.IsPresent, "only a session's reply is stored");
        var refusal = Judge(operations: 1, 0);
        // These records change no keys, so the overlay does not count them.
        if (refusal == AppendRefusal.None && _state.Sessions.PendingCount >= _options.PendingOperationsMax)
            refusal = AppendRefusal.PendingFull;
        if (refusal != AppendRefusal.None)
            return AppendResult.Refused(refusal);
        Begin(RecordKind.NoOp, term, timestamp, write, 0, out var opening);
        return AppendResult.At(Commit(write, opening, out _));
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
}
