namespace Cluster.Commands.Streams;

/// <summary>The options of XREAD and XREADGROUP.</summary>
internal struct ReadOptions
{
    private long _count;

    /// <summary>The most entries from each stream.</summary>
    public readonly long Count => _count > 0 ? _count : long.MaxValue;

    /// <summary>Null without BLOCK.</summary>
    public bool Waits { get; private set; }

    /// <summary>The argument that names the group; the consumer follows it. 0 for XREAD.</summary>
    public int Group { get; private set; }

    /// <summary>With CLAIM: pending entries that have been idle for that many ms come before the new ones.</summary>
    public long? MinIdle { get; private set; }

    public bool NeedsNoAck { get; private set; }

    public int FirstKey { get; private set; }

    /// <summary>As many IDs follow the keys.</summary>
    public int Keys { get; private set; }

    /// <summary>Skips the values of options, because a group or consumer may be called STREAMS.</summary>
    public static void FindKeys(CommandArguments arguments, List<int> keys)
    {
        int at = 1;
        while (at < arguments.Count && !arguments.Is(at, "STREAMS"u8))
            at += arguments.Is(at, "GROUP"u8) ? 3 : arguments.Is(at, "NOACK"u8) ? 1 : 2;
        int rest = arguments.Count - at - 1;
        for (int i = 1; rest % 2 == 0 && i <= rest / 2; i++) keys.Add(at + i);
    }

    public bool TryParse(ref CommandCall call, bool inGroup)
    {
        int i = 1;
        for (; i < call.Count && !call.HasOption(i, "STREAMS"u8); i++)
        {
            if (call.HasOption(i, "BLOCK"u8))
            {
                if (!call.TryTimeoutMillis(++i)) return false;
                Waits = true;
            }
            else if (call.HasOption(i, "COUNT"u8))
            {
                if (!call.TryInteger(++i, out _count)) return false;
            }
            else if (call.HasOption(i, "CLAIM"u8))
            {
                if (!inGroup) return FailOutsideGroup(ref call, "CLAIM");
                if (!call.TryInteger(++i, out long idle, "ERR min-idle-time is not an integer or out of range"u8)) return false;
                if (idle < 0) return call.Fail("ERR min-idle-time must be a positive integer"u8);
                MinIdle = idle;
            }
            else if (call.Is(i, "GROUP"u8) && i + 2 < call.Count)
            {
                if (!inGroup) return FailOutsideGroup(ref call, "GROUP");
                Group = i + 1;
                i += 2;
            }
            else if (!call.Is(i, "NOACK"u8)) return call.FailSyntax();
            else if (!inGroup) return FailOutsideGroup(ref call, "NOACK");
            else NeedsNoAck = true;
        }

        if (i == call.Count) return call.FailSyntax();
        FirstKey = i + 1;
        Keys = Math.DivRem(call.Count - FirstKey, 2, out int unpaired);
        // Each stream copies the consumer's name.
        if (Group > 0 && (long)Keys * call[Group + 1].Length > ReplyBuffer.BytesMax)
            return call.Fail("ERR the consumer's name is too long for that many streams"u8);
        if (unpaired == 0) return !inGroup || Group > 0 || call.Fail("ERR Missing GROUP option for XREADGROUP"u8);
        char newest = inGroup ? '>' : '$';
        return call.Fail($"ERR Unbalanced '{call.Name}' list of streams: for each stream key an ID or '{newest}' must be specified.");
    }

    private static bool FailOutsideGroup(ref CommandCall call, string option) =>
        call.Fail($"ERR The {option} option is only supported by XREADGROUP. You called XREAD instead.");
}
