namespace Cluster.Actors.Shards;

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
    /// <summary>A time in 1970. A key with this expiry is deleted.</summary>
    private const long Past = 1;

    /// <summary>EX, PX, EXAT or PXAT.</summary>
    public static bool TryUnit(CommandArguments arguments, int index, out ExpiryUnit unit)
    {
        unit = ExpiryUnit.Seconds;
        if (arguments.Is(index, "EX"u8)) return true;
        if (arguments.Is(index, "PX"u8)) unit = ExpiryUnit.Millis;
        else if (arguments.Is(index, "EXAT"u8)) unit = ExpiryUnit.SecondsSince1970;
        else if (arguments.Is(index, "PXAT"u8)) unit = ExpiryUnit.MillisSince1970;
        else return false;
        return true;
    }

    /// <summary>Reads a positive time. Replies with an error and returns false if it is invalid.</summary>
    public static bool TryRead(ICommandSink sink, CommandArguments arguments, int index, ExpiryUnit unit, string command, out long at)
    {
        at = 0;
        if (!StringCommands.TryInteger(sink, arguments, index, out long given)) return false;
        if (given > 0 && TryConvert(given, unit, out at)) return true;
        sink.Fail($"ERR invalid expire time in '{command}' command");
        return false;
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
}
