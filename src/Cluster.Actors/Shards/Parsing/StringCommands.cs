namespace Cluster.Actors.Shards;

/// <summary>String commands. Arguments are validated here as Redis does. The shard's leader validates the stored value.</summary>
public static class StringCommands
{
    private const string NotAnInteger = "ERR value is not an integer or out of range";

    /// <summary>SET key value [NX | XX] [GET] [EX seconds | PX ms | EXAT seconds | PXAT ms | KEEPTTL], the options in any order.</summary>
    public static void Set(ICommandSink sink, CommandArguments arguments)
    {
        var flags = CommandFlags.None;
        int time = 0;
        ExpiryUnit unit = default;
        for (int i = 3; i < arguments.Count; i++)
        {
            if (arguments.Is(i, "NX"u8) && (flags & CommandFlags.IfPresent) == 0) flags |= CommandFlags.IfAbsent;
            else if (arguments.Is(i, "XX"u8) && (flags & CommandFlags.IfAbsent) == 0) flags |= CommandFlags.IfPresent;
            else if (arguments.Is(i, "GET"u8)) flags |= CommandFlags.ReturnOld;
            else if (arguments.Is(i, "KEEPTTL"u8) && time == 0) flags |= CommandFlags.KeepExpiry;
            else if ((flags & CommandFlags.KeepExpiry) == 0 && IsTimeOption(arguments, i, isRepeated: time > 0, ref unit)) time = ++i;
            else
            {
                sink.Fail("ERR syntax error"u8);
                return;
            }
        }

        if (time == 0) sink.Single(CommandKind.Set, arguments[1], arguments[2], flags);
        else if (ExpiryTimes.TryRead(sink, arguments, time, unit, "set", out long at))
            sink.SingleWithNumber(CommandKind.Set, arguments[1], at, arguments[2], flags | CommandFlags.Expires);
    }

    /// <summary>SETEX key seconds value</summary>
    public static void SetSeconds(ICommandSink sink, CommandArguments arguments) =>
        SetExpiring(sink, arguments, ExpiryUnit.Seconds, "setex");

    /// <summary>PSETEX key ms value</summary>
    public static void SetMillis(ICommandSink sink, CommandArguments arguments) =>
        SetExpiring(sink, arguments, ExpiryUnit.Millis, "psetex");

    /// <summary>SETNX key value: 1 or 0.</summary>
    public static void SetIfAbsent(ICommandSink sink, CommandArguments arguments) => sink.SetIfAbsent(arguments[1], arguments[2]);

    /// <summary>MSET key value [key value …]</summary>
    public static void SetMany(ICommandSink sink, CommandArguments arguments)
    {
        if (arguments.Count % 2 == 0) sink.Fail("ERR wrong number of arguments for 'mset' command"u8);
        else sink.SetMany(arguments);
    }

    public static void Get(ICommandSink sink, CommandArguments arguments) => sink.Single(CommandKind.Get, arguments[1]);

    /// <summary>GETSET key value: SET key value GET.</summary>
    public static void GetSet(ICommandSink sink, CommandArguments arguments) =>
        sink.Single(CommandKind.Set, arguments[1], arguments[2], CommandFlags.ReturnOld);

    public static void GetDelete(ICommandSink sink, CommandArguments arguments) => sink.Single(CommandKind.GetDelete, arguments[1]);

    /// <summary>GETEX key [EX seconds | PX ms | EXAT seconds | PXAT ms | PERSIST]; without an option a GET.</summary>
    public static void GetExpire(ICommandSink sink, CommandArguments arguments)
    {
        int time = 0;
        bool persists = false;
        ExpiryUnit unit = default;
        for (int i = 2; i < arguments.Count; i++)
        {
            if (time == 0 && arguments.Is(i, "PERSIST"u8)) persists = true;
            else if (!persists && IsTimeOption(arguments, i, isRepeated: time > 0, ref unit)) time = ++i;
            else
            {
                sink.Fail("ERR syntax error"u8);
                return;
            }
        }

        if (time == 0)
        {
            sink.Single(persists ? CommandKind.GetExpire : CommandKind.Get, arguments[1]);
            return;
        }

        // A wrong time is an error only if the key exists, so the shard reports it.
        var flags = CommandFlags.Expires;
        if (!StrictInteger.TryParse(arguments[time], out long given)) flags |= CommandFlags.NotANumber;
        if (flags != CommandFlags.Expires || given <= 0 || !ExpiryTimes.TryConvert(given, unit, out long at)) at = 0;
        sink.SingleWithNumber(CommandKind.GetExpire, arguments[1], at, default, flags);
    }

    public static void Increment(ICommandSink sink, CommandArguments arguments) =>
        sink.SingleWithNumber(CommandKind.Increment, arguments[1], 1);

    public static void Decrement(ICommandSink sink, CommandArguments arguments) =>
        sink.SingleWithNumber(CommandKind.Increment, arguments[1], -1);

    public static void IncrementBy(ICommandSink sink, CommandArguments arguments)
    {
        if (TryInteger(sink, arguments, 2, out long by)) sink.SingleWithNumber(CommandKind.Increment, arguments[1], by);
    }

    public static void DecrementBy(ICommandSink sink, CommandArguments arguments)
    {
        if (!TryInteger(sink, arguments, 2, out long by)) return;
        if (by == long.MinValue) sink.Fail("ERR decrement would overflow"u8);
        else sink.SingleWithNumber(CommandKind.Increment, arguments[1], -by);
    }

    public static void Append(ICommandSink sink, CommandArguments arguments) =>
        sink.Single(CommandKind.Append, arguments[1], arguments[2]);

    public static void Length(ICommandSink sink, CommandArguments arguments) => sink.Single(CommandKind.Length, arguments[1]);

    /// <summary>GETRANGE key first last</summary>
    public static void GetRange(ICommandSink sink, CommandArguments arguments)
    {
        if (!TryInteger(sink, arguments, 2, out long first) || !TryInteger(sink, arguments, 3, out long last)) return;
        Span<byte> end = stackalloc byte[sizeof(long)];
        System.Buffers.Binary.BinaryPrimitives.WriteInt64LittleEndian(end, last);
        sink.SingleWithNumber(CommandKind.GetRange, arguments[1], first, end);
    }

    /// <summary>SETRANGE key offset value</summary>
    public static void SetRange(ICommandSink sink, CommandArguments arguments)
    {
        if (!TryInteger(sink, arguments, 2, out long offset)) return;
        if (offset < 0) sink.Fail("ERR offset is out of range"u8);
        else sink.SingleWithNumber(CommandKind.SetRange, arguments[1], offset, arguments[3]);
    }

    /// <summary>Parses an integer by Redis's rules. Replies with an error and returns false if it is invalid.</summary>
    public static bool TryInteger(ICommandSink sink, CommandArguments arguments, int index, out long value)
    {
        if (StrictInteger.TryParse(arguments[index], out value)) return true;
        sink.Fail(NotAnInteger);
        return false;
    }

    /// <summary>A time may be repeated in the same unit. The last one counts.</summary>
    private static bool IsTimeOption(CommandArguments arguments, int index, bool isRepeated, ref ExpiryUnit unit)
    {
        var earlier = unit;
        return index + 1 < arguments.Count && ExpiryTimes.TryUnit(arguments, index, out unit) && (!isRepeated || unit == earlier);
    }

    private static void SetExpiring(ICommandSink sink, CommandArguments arguments, ExpiryUnit unit, string name)
    {
        if (ExpiryTimes.TryRead(sink, arguments, 2, unit, name, out long at))
            sink.SingleWithNumber(CommandKind.Set, arguments[1], at, arguments[3], CommandFlags.Expires);
    }
}
