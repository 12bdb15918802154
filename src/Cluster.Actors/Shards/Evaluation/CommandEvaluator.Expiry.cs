using System.Buffers.Binary;
using Cluster.Actors.Shards.Core;
using Cluster.Storage.Keys;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

// Expiry commands. The expiry is part of a key's put, so changing it rewrites the value.
internal sealed partial class CommandEvaluator
{
    /// <summary>The cluster time at which the last lookup found its key unexpired.</summary>
    private long _foundAt;

    private ReplyDependency TimeToLive(CommandBatch batch, int index)
    {
        if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
        batch.SetInteger(index, TimeLeft(lookup, batch[index].Flags, _foundAt, _clock));
        return ReplyDependency.Look(lookup.PendingLsn);
    }

    /// <summary>The reply to <see cref="CommandKind.TimeToLive"/>, rounded up to ms so that it never reports an expiry too early.</summary>
    public static long TimeLeft(in KeyLookup lookup, CommandFlags flags, long now, HybridClock clock)
    {
        if (!lookup.Found || lookup.IsExpired(now)) return -2;
        if (lookup.ExpiresAt == 0) return -1;
        long micros = (flags & CommandFlags.Absolute) != 0 ? clock.ToTimeOfDay(lookup.ExpiresAt) : Math.Max(0, lookup.ExpiresAt - now);
        long millis = micros / 1000 + (micros % 1000 == 0 ? 0 : 1);
        return (flags & CommandFlags.Seconds) != 0 ? (millis + 500) / 1000 : millis;
    }

    private ReplyDependency Expire(CommandBatch batch, int index)
    {
        if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
        long at = ReadTime(batch.Value(index));
        if (!lookup.Found || !MayExpire(lookup.ExpiresAt, at, batch[index].Flags))
        {
            batch.SetInteger(index, 0);
            return ReplyDependency.Look(lookup.PendingLsn);
        }

        if (at <= Now)
        {
            batch.SetInteger(index, 1);
            var removed = Remove(batch, index);
            if (!Appended(batch, index, removed)) return ReplyDependency.None;
            return ReplyDependency.Write(removed.Lsn, lookup.PendingLsn, _policy);
        }

        return PutAgain(batch, index, lookup, at);
    }

    private ReplyDependency Persist(CommandBatch batch, int index)
    {
        if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
        if (lookup.Found && lookup.ExpiresAt != 0) return PutAgain(batch, index, lookup, expiresAt: 0);
        batch.SetInteger(index, 0);
        return ReplyDependency.Look(lookup.PendingLsn);
    }

    /// <summary>GETEX that changes the time; one that does not is a Get.</summary>
    private ReplyDependency GetExpire(CommandBatch batch, int index)
    {
        var key = batch.Key(index);
        if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
        if (lookup.Found && !TryReadValue(key, ref lookup)) return ReplyDependency.None;
        bool expires = (batch[index].Flags & CommandFlags.Expires) != 0;
        if (!lookup.Found || (!expires && lookup.ExpiresAt == 0))
        {
            AnswerOld(batch, index, lookup.Found);
            return ReplyDependency.Look(lookup.PendingLsn);
        }

        long at = expires ? ReadTime(batch.Value(index)) : 0;
        if (expires && at == 0)
        {
            batch.SetDataError(index, (batch[index].Flags & CommandFlags.NotANumber) != 0
                ? "ERR value is not an integer or out of range"u8
                : "ERR invalid expire time in 'getex' command"u8);
            return ReplyDependency.Look(lookup.PendingLsn);
        }

        AnswerOld(batch, index, hasOld: true);
        var result = expires && at <= Now ? Remove(batch, index) : Put(batch, index, _value.Written, at);
        if (!Appended(batch, index, result)) return ReplyDependency.None;
        return ReplyDependency.Write(result.Lsn, lookup.PendingLsn, _policy);
    }

    private ReplyDependency PutAgain(CommandBatch batch, int index, KeyLookup lookup, long expiresAt)
    {
        var key = batch.Key(index);
        if (!TryReadValue(key, ref lookup)) return ReplyDependency.None;
        if (!lookup.Found)
        {
            batch.SetInteger(index, 0);
            return ReplyDependency.Look(lookup.PendingLsn);
        }

        batch.SetInteger(index, 1);
        var result = Put(batch, index, _value.Written, expiresAt, lookup.Tag);
        if (!Appended(batch, index, result)) return ReplyDependency.None;
        return ReplyDependency.Write(result.Lsn, lookup.PendingLsn, _policy);
    }

    private static bool MayExpire(long expiresAt, long at, CommandFlags flags)
    {
        if ((flags & CommandFlags.IfAbsent) != 0 && expiresAt != 0) return false;
        if ((flags & CommandFlags.IfPresent) != 0 && expiresAt == 0) return false;
        if ((flags & CommandFlags.IfLater) != 0 && (expiresAt == 0 || at <= expiresAt)) return false;
        return (flags & CommandFlags.IfSooner) == 0 || expiresAt == 0 || at < expiresAt;
    }

    /// <summary>
    /// Reads the expiry prefix as cluster time, or 0 for none. A relative time is resolved by the leader's clock and clamped on overflow.
    /// </summary>
    private long ReadTime(ReadOnlySpan<byte> value)
    {
        long given = BinaryPrimitives.ReadInt64LittleEndian(value);
        if (given >= 0) return given == 0 ? 0 : _clock.FromTimeOfDay(given);
        long now = _staged.IsOpen ? _stagedExpiryBase : ExpiryBase(_clock.Now);
        return given < now - long.MaxValue ? long.MaxValue : now - given;
    }

    /// <summary>
    /// Before the first clock record the next leader may be an older build. It judges expiry by the log's future time, and would delete
    /// the key at once. ExpiryRepair corrects this time with the others.
    /// </summary>
    private long ExpiryBase(long now) => _store.IsAheadOf(_clock, now) && _store.LastClock is null ? _store.Log.LastTimestamp : now;
}
