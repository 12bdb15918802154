namespace Cluster.Commands.Execution;

/// <summary>
/// What the handler of a command with <see cref="CommandTraits.Blocking"/> calls (docs/design/blocking.md). A handler never waits. If it
/// takes nothing, it calls one of the Wait methods, which write the reply for the timeout: a nil array. The client's node holds that reply
/// back, and runs the command again when a key has changed. In a transaction or script the reply is final.
/// </summary>
internal static class BlockingCalls
{
    private static ReadOnlySpan<byte> OutOfRange => "ERR timeout is out of range"u8;

    /// <summary>For the client's node: the timeout in ms, or 0 for ever. Null if the command does not wait with these arguments.</summary>
    public static long? TimeoutOf(CommandInfo command, CommandArguments arguments)
    {
        if ((command.Traits & CommandTraits.Blocking) == 0) return null;
        if (command.Group == CommandGroup.Stream) return BlockOption(arguments);
        bool isWait = command.Keys.First == 0 && !command.Keys.IsMovable;
        if (isWait) return StrictInteger.TryParse(arguments[arguments.Count - 1], out long whole) && whole >= 0 ? whole : null;
        int index = command.Keys.CountAt > 0 ? 1 : arguments.Count - 1;
        return DoubleText.TryParse(arguments[index], out double seconds) && ToMillis(seconds) is >= 0 and var millis ? millis : null;
    }

    /// <summary>Checks a timeout in seconds, like BLPOP's.</summary>
    public static bool TryTimeoutSeconds(this ref CommandCall call, int index) =>
        call.TryDouble(index, out double seconds, "ERR timeout is not a float or out of range"u8) && IsValid(ref call, ToMillis(seconds));

    /// <summary>Checks a timeout in milliseconds, like XREAD's.</summary>
    public static bool TryTimeoutMillis(this ref CommandCall call, int index) =>
        call.TryInteger(index, out long millis, "ERR timeout is not an integer or out of range"u8) && IsValid(ref call, millis);

    /// <summary>Must precede a pop from a key that has elements. On false the handler waits, unless it may skip the key.</summary>
    /// <param name="spare">The elements that the pop would leave behind.</param>
    public static bool MayPop(this ref CommandCall call, int key, KeyType type, long spare) =>
        call.Keys.Wait?.Order?.MayTake(call[key], type, group: default, spare) != false;

    /// <summary>Whether a command that may not pop from a key goes on to its next one.</summary>
    public static bool MaySkip(this ref CommandCall call, int key, KeyType type, long elements) =>
        call.Keys.Wait?.Order?.IsClaimed(call[key], type, elements) == true;

    /// <summary>Like <see cref="MayPop"/>, for the entries that are new to a group. On false the handler skips that stream.</summary>
    public static bool MayDeliver(this ref CommandCall call, int key, int group, long spare) =>
        call.Keys.Wait?.Order?.MayTake(call[key], KeyType.Stream, call[group], spare) != false;

    /// <summary>Waits to take elements of a list or sorted set, in one of the keys from that argument on.</summary>
    /// <param name="isNilBulk">BLMOVE's reply in a transaction or script is a nil bulk.</param>
    public static void WaitToPop(this ref CommandCall call, KeyType type, int firstKey, int keys, long count = 1, bool isNilBulk = false)
    {
        if (isNilBulk && call.Keys.Wait is null) call.Reply.Nil();
        else Wait(ref call, new WaitTerms(WaitKind.Pop, type, firstKey, keys, Count: count));
    }

    /// <summary>Waits for entries of streams, which every reader gets. The IDs must follow the keys, in the same order.</summary>
    public static void WaitToRead(this ref CommandCall call, int firstKey, int keys) =>
        Wait(ref call, new WaitTerms(WaitKind.Read, KeyType.Stream, firstKey, keys));

    /// <summary>Like <see cref="WaitToRead"/>, for the series that an argument names in partitions of a journal.</summary>
    internal static void WaitForSeries(this ref CommandCall call, int series, int firstKey, int keys) =>
        Wait(ref call, new WaitTerms(WaitKind.Read, KeyType.String, firstKey, keys, series));

    /// <summary>Waits for entries that are new to a group. The command also runs again when a stream is deleted or replaced.</summary>
    /// <param name="group">The argument that names the group.</param>
    public static void WaitInGroup(this ref CommandCall call, int group, int firstKey, int keys, long count, ClaimTerms? claim) =>
        Wait(ref call, new WaitTerms(WaitKind.Group, KeyType.Stream, firstKey, keys, group, count, claim));

    /// <summary>Replaces an argument in later tries, like XREAD's `$` by an ID. Calls must come in the order of the arguments.</summary>
    public static void RetryWith(this ref CommandCall call, int index, scoped ReadOnlySpan<byte> argument) =>
        call.Keys.Wait?.Replace(index, argument);

    /// <summary>The conversion saturates.</summary>
    private static long ToMillis(double seconds) => (long)Math.Ceiling(seconds * 1000);

    private static long? BlockOption(CommandArguments arguments)
    {
        long? timeout = null;
        for (int i = 1; i + 1 < arguments.Count && !arguments.Is(i, "STREAMS"u8); i++)
        {
            if (arguments.Is(i, "GROUP"u8)) i += 2;
            else if (arguments.Is(i, "BLOCK"u8)) timeout = StrictInteger.TryParse(arguments[++i], out long ms) && ms >= 0 ? ms : null;
        }

        return timeout;
    }

    private static bool IsValid(ref CommandCall call, long millis) =>
        millis < 0 ? call.Fail("ERR timeout is negative"u8) : millis <= long.MaxValue - call.Keys.NowMillis || call.Fail(OutOfRange);

    private static void Wait(ref CommandCall call, WaitTerms terms)
    {
        if (call.Keys.Wait is { } wait) wait.Terms = terms;
        call.Reply.NilArray();
    }
}
