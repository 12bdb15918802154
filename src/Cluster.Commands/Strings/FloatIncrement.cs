namespace Cluster.Commands.Strings;

/// <summary>INCRBYFLOAT, and the steps that it shares with HINCRBYFLOAT.</summary>
internal static class FloatIncrement
{
    public static readonly DataCommand Command = new(
        "incrbyfloat", 3, CommandTraits.FastWrite, KeyPositions.OneKey, "key increment", "Adds a decimal number to a value.", Increment);

    /// <summary>No number is this long, so such a value need not be read.</summary>
    private const int UnreadBytesMin = 8 << 10;

    private static ReadOnlySpan<byte> NotAFloat => "ERR value is not a valid float"u8;

    public static bool TryParse(
        ref CommandCall call, scoped ReadOnlySpan<byte> text, out LongDouble value, scoped ReadOnlySpan<byte> error = default)
    {
        call.Keys.Spend(Math.Min(text.Length, UnreadBytesMin));
        return LongDouble.TryParse(text, out value) || call.Fail(error.IsEmpty ? NotAFloat : error);
    }

    /// <summary>Gives the text of the sum in a rented buffer.</summary>
    public static bool TryAdd(ref CommandCall call, LongDouble value, LongDouble increment, out ByteBuffer text)
    {
        text = call.Keys.RentBuffer();
        var sum = value.Plus(increment);
        if (!sum.IsFinite) return call.Fail("ERR increment would produce NaN or Infinity"u8);
        sum.Format(text);
        call.Keys.Spend(text.Length);
        return true;
    }

    private static void Increment(ref CommandCall call)
    {
        if (!call.TryFindString(1, out var key)) return;
        if (key.Length >= UnreadBytesMin)
        {
            call.Fail(NotAFloat);
            return;
        }

        LongDouble value = default;
        if (key.Exists && !TryParse(ref call, call.Keys.ReadString(call[1]).Span, out value)) return;
        if (!TryParse(ref call, call[2], out var increment) || !TryAdd(ref call, value, increment, out var sum)) return;
        call.Keys.SetString(call[1], sum.Span, key.ExpiresAt);
        call.Keys.Notify(KeyEvent.String, "incrbyfloat"u8, call[1]);
        call.Reply.Bulk(sum.Span);
    }
}
