namespace Cluster.Commands;

/// <summary>
/// What the handler of a command with <see cref="CommandTraits.Blocking"/> calls (docs/design/blocking.md). A handler never waits. If it
/// finds nothing, it calls one of the Wait methods, which write the reply for the timeout: a nil array. The connection holds that reply
/// back, and runs the command again when a key has changed. In a transaction or script the reply is final.
/// </summary>
public static class BlockingCalls
{
    private static ReadOnlySpan<byte> OutOfRange => "ERR timeout is out of range"u8;

    /// <summary>Parses a timeout in seconds, like BLPOP's. 0 means for ever.</summary>
    public static bool TryTimeoutSeconds(this ref CommandCall call, int index, out long millis)
    {
        millis = 0;
        if (!call.TryDouble(index, out double seconds, "ERR timeout is not a float or out of range"u8)) return false;
        if (seconds * 1000 >= long.MaxValue) return call.Fail(OutOfRange);
        millis = (long)Math.Ceiling(seconds * 1000);
        return IsValid(ref call, millis);
    }

    /// <summary>Parses a timeout in milliseconds, like XREAD's. 0 means for ever.</summary>
    public static bool TryTimeoutMillis(this ref CommandCall call, int index, out long millis) =>
        call.TryInteger(index, out millis, "ERR timeout is not an integer or out of range"u8) && IsValid(ref call, millis);

    /// <summary>Waits to take elements of a list or sorted set, in one of the keys from that argument on.</summary>
    /// <param name="isNilBulk">BLMOVE's reply in a transaction or script is a nil bulk.</param>
    public static void WaitToPop(this ref CommandCall call, KeyType type, int firstKey, int keys, long millis, bool isNilBulk = false) =>
        Wait(ref call, new WaitTerms(WaitKind.Pop, type, firstKey, keys, 0, millis), isNilBulk);

    /// <summary>Waits for entries of streams, which every reader gets. The IDs must follow the keys, in the same order.</summary>
    public static void WaitToRead(this ref CommandCall call, int firstKey, int keys, long millis) =>
        Wait(ref call, new WaitTerms(WaitKind.Read, KeyType.Stream, firstKey, keys, 0, millis), isNilBulk: false);

    /// <summary>Waits for entries that are new to a group. The command also runs again when a stream is deleted or replaced.</summary>
    /// <param name="group">The argument that names the group.</param>
    public static void WaitInGroup(this ref CommandCall call, int group, int firstKey, int keys, long millis) =>
        Wait(ref call, new WaitTerms(WaitKind.Group, KeyType.Stream, firstKey, keys, group, millis), isNilBulk: false);

    /// <summary>Replaces an argument in later tries, like XREAD's `$` by an ID. It has no effect unless the handler also waits.</summary>
    public static void RetryWith(this ref CommandCall call, int index, scoped ReadOnlySpan<byte> argument) =>
        call.Keys.Wait?.Replace(index, argument);

    private static bool IsValid(ref CommandCall call, long millis) =>
        millis < 0 ? call.Fail("ERR timeout is negative"u8) : millis <= long.MaxValue - call.Keys.NowMillis || call.Fail(OutOfRange);

    private static void Wait(ref CommandCall call, WaitTerms terms, bool isNilBulk)
    {
        if (call.Keys.Wait is { } wait) wait.Terms = terms;
        if (isNilBulk && call.Keys.Wait is null) call.Reply.Nil();
        else call.Reply.NilArray();
    }
}
