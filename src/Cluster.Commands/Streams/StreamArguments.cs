namespace Cluster.Commands.Streams;

/// <summary>Arguments that several stream commands take. A Try method writes the error when it returns false.</summary>
internal static class StreamArguments
{
    public static ReadOnlySpan<byte> InvalidId => "ERR Invalid stream ID specified as stream command argument"u8;

    public static bool TryId(this ref CommandCall call, int index, out StreamId id) =>
        StreamId.TryParse(call[index], out id) || call.Fail(InvalidId);

    /// <summary>Checks that all arguments from that one on are IDs, so that a bad one fails the command before any change.</summary>
    public static bool TryIds(this ref CommandCall call, int first)
    {
        call.Keys.Spend(call.Count);
        for (int i = first; i < call.Count; i++)
            if (!call.TryId(i, out _)) return false;
        return true;
    }

    /// <summary>An argument that is known to be an ID.</summary>
    public static StreamId IdAt(this in CommandCall call, int index) =>
        StreamId.TryParse(call[index], out var id) ? id : throw new ArgumentException("the argument is not an ID", nameof(index));

    /// <summary>Also takes `-` and `+` for the lowest and the highest ID.</summary>
    public static bool TryBound(this ref CommandCall call, int index, out StreamId id, ulong sequence = 0)
    {
        id = call.Is(index, "+"u8) ? StreamId.Max : StreamId.Zero;
        return call[index] is [(byte)'+' or (byte)'-'] || StreamId.TryParse(call[index], out id, sequence) || call.Fail(InvalidId);
    }

    /// <summary>The first ID of an interval. An ID after `(` is excluded.</summary>
    public static bool TryStart(this ref CommandCall call, int index, out StreamId id)
    {
        if (call[index] is not [(byte)'(', _, ..]) return call.TryBound(index, out id);
        if (!StreamId.TryParse(call[index][1..], out id)) return call.Fail(InvalidId);
        if (id == StreamId.Max) return call.Fail("ERR invalid start ID for the interval"u8);
        id = id.Next;
        return true;
    }

    /// <summary>The last ID of an interval. An ID after `(` is excluded.</summary>
    public static bool TryEnd(this ref CommandCall call, int index, out StreamId id)
    {
        if (call[index] is not [(byte)'(', _, ..]) return call.TryBound(index, out id, ulong.MaxValue);
        if (!StreamId.TryParse(call[index][1..], out id, ulong.MaxValue)) return call.Fail(InvalidId);
        if (id == StreamId.Zero) return call.Fail("ERR invalid end ID for the interval"u8);
        id = id.Previous;
        return true;
    }

    /// <summary>Whether the argument is this option, and a value follows it.</summary>
    public static bool HasOption(this in CommandCall call, int index, ReadOnlySpan<byte> name) =>
        index + 1 < call.Count && call.Is(index, name);

    /// <summary>The error for a missing stream or group.</summary>
    public static bool FailNoGroup(this ref CommandCall call, int key, int group, string suffix = "") =>
        call.Fail($"NOGROUP No such key '{call.Arguments.Text(key)}' or consumer group '{call.Arguments.Text(group)}'{suffix}");

    /// <summary>The error of XGROUP and XINFO for a missing group.</summary>
    public static bool FailNoGroupInKey(this ref CommandCall call) =>
        call.Fail($"NOGROUP No such consumer group '{call.Arguments.Text(3)}' for key name '{call.Arguments.Text(2)}'");
}
