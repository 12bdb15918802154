using Cluster.Storage.Keys.Expiry;
using static Cluster.Commands.Requests.KeyOptions;

namespace Cluster.Commands.Requests;

internal enum ExpiryUnit
{
    Seconds,
    Millis,
    SecondsSince1970,
    MillisSince1970,
}

/// <summary>
/// Validates client times as Redis does and converts them for shards: µs since 1970 or, if negative, relative to the leader's clock. A time
/// that Redis accepts but that overflows µs is clamped to the maximum (the year 294,000).
/// </summary>
internal static class ExpiryTimes
{
    public const string Syntax = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds";

    /// <summary>A time in 1970. A key with this expiry is deleted.</summary>
    private const long Past = 1;

    /// <summary>EX, PX, EXAT or PXAT before a time. It may be repeated in the same unit, and the last one counts.</summary>
    public static bool TryUnit(CommandArguments arguments, int index, ref ExpiryUnit? unit)
    {
        ExpiryUnit? given = arguments.Is(index, "EX"u8) ? ExpiryUnit.Seconds
            : arguments.Is(index, "PX"u8) ? ExpiryUnit.Millis
            : arguments.Is(index, "EXAT"u8) ? ExpiryUnit.SecondsSince1970
            : arguments.Is(index, "PXAT"u8) ? ExpiryUnit.MillisSince1970
            : null;
        return given is not null && index + 1 < arguments.Count && (unit ??= given) == given;
    }

    /// <summary>Converts any time; a past one deletes the key. Returns false where Redis reports an overflow.</summary>
    public static bool TryConvert(long given, ExpiryUnit unit, out long at)
    {
        at = 0;
        bool relative = unit is ExpiryUnit.Seconds or ExpiryUnit.Millis;
        long millis = given;
        if (unit is ExpiryUnit.Seconds or ExpiryUnit.SecondsSince1970)
        {
            if (given is > long.MaxValue / 1000 or < long.MinValue / 1000) return false;
            millis = given * 1000;
        }

        if (relative && millis > long.MaxValue - TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()) return false;
        if (millis <= 0) at = Past;
        else
        {
            long micros = millis > long.MaxValue / 1000 ? long.MaxValue : millis * 1000;
            at = relative ? -micros : micros;
        }

        return true;
    }

    /// <summary>Whether NX, XX, GT and LT let the time replace the old one. No expiry counts as the latest one.</summary>
    public static bool Allows(KeyOptions conditions, long old, long at) =>
        (conditions & (old == 0 ? IfPresent | IfLater : IfAbsent | (at <= old ? IfLater : None) | (at >= old ? IfSooner : None))) == 0;

    /// <summary>A stored time for a client; -1 for never. Rounded up to ms, so that it never reports an expiry too early.</summary>
    public static long Show(Keyspace keys, long at, KeyOptions form)
    {
        if (at == 0) return -1;
        if (HeldExpiry.Is(at)) at = Math.Max(HeldExpiry.Release(at), keys.Staged.ClusterTime);
        long micros = (form & Absolute) != 0 ? keys.Staged.ToTimeOfDay(at) : at - keys.Staged.ClusterTime;
        long millis = micros / 1000 + (micros % 1000 == 0 ? 0 : 1);
        return (form & Seconds) != 0 ? (millis + 500) / 1000 : millis;
    }
}
