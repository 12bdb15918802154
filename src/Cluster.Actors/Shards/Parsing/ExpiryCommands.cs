namespace Cluster.Actors.Shards;

/// <summary>Commands that read or change a key's expiry.</summary>
internal static class ExpiryCommands
{
    public static void Expire(ICommandSink sink, CommandArguments arguments) => Expire(sink, arguments, ExpiryUnit.Seconds, "expire");

    public static void ExpireMillis(ICommandSink sink, CommandArguments arguments) =>
        Expire(sink, arguments, ExpiryUnit.Millis, "pexpire");

    public static void ExpireAt(ICommandSink sink, CommandArguments arguments) =>
        Expire(sink, arguments, ExpiryUnit.SecondsSince1970, "expireat");

    public static void ExpireAtMillis(ICommandSink sink, CommandArguments arguments) =>
        Expire(sink, arguments, ExpiryUnit.MillisSince1970, "pexpireat");

    public static void TimeToLive(ICommandSink sink, CommandArguments arguments) =>
        sink.Single(CommandKind.TimeToLive, arguments[1], default, CommandFlags.Seconds);

    public static void TimeToLiveMillis(ICommandSink sink, CommandArguments arguments) =>
        sink.Single(CommandKind.TimeToLive, arguments[1]);

    public static void ExpireTime(ICommandSink sink, CommandArguments arguments) =>
        sink.Single(CommandKind.TimeToLive, arguments[1], default, CommandFlags.Absolute | CommandFlags.Seconds);

    public static void ExpireTimeMillis(ICommandSink sink, CommandArguments arguments) =>
        sink.Single(CommandKind.TimeToLive, arguments[1], default, CommandFlags.Absolute);

    public static void Persist(ICommandSink sink, CommandArguments arguments) => sink.Single(CommandKind.Persist, arguments[1]);

    /// <summary>EXPIRE key time [NX | XX | GT | LT], options as Redis combines them.</summary>
    private static void Expire(ICommandSink sink, CommandArguments arguments, ExpiryUnit unit, string name)
    {
        var flags = CommandFlags.None;
        for (int i = 3; i < arguments.Count; i++)
        {
            if (arguments.Is(i, "NX"u8)) flags |= CommandFlags.IfAbsent;
            else if (arguments.Is(i, "XX"u8)) flags |= CommandFlags.IfPresent;
            else if (arguments.Is(i, "GT"u8)) flags |= CommandFlags.IfLater;
            else if (arguments.Is(i, "LT"u8)) flags |= CommandFlags.IfSooner;
            else
            {
                sink.Fail($"ERR Unsupported option {arguments.Text(i)}");
                return;
            }
        }

        const CommandFlags ordered = CommandFlags.IfLater | CommandFlags.IfSooner;
        if ((flags & CommandFlags.IfAbsent) != 0 && (flags & (CommandFlags.IfPresent | ordered)) != 0)
            sink.Fail("ERR NX and XX, GT or LT options at the same time are not compatible"u8);
        else if ((flags & ordered) == ordered) sink.Fail("ERR GT and LT options at the same time are not compatible"u8);
        else if (!StringCommands.TryInteger(sink, arguments, 2, out long given))
        {
            // The error reply is already written.
        }
        else if (!ExpiryTimes.TryConvert(given, unit, out long at)) sink.Fail($"ERR invalid expire time in '{name}' command");
        else sink.SingleWithNumber(CommandKind.Expire, arguments[1], at, default, flags);
    }
}
