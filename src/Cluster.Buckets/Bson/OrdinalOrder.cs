namespace Cluster.Buckets.Bson;

/// <summary>
/// Keys order texts by code points, and .NET by UTF-16 units. The two differ only for U+E000 to U+FFFF, which .NET puts after the
/// characters above U+FFFF, such as emoji. In UTF-8 the former begin with 0xEE or 0xEF, and the latter with 0xF0 to 0xF4.
/// </summary>
internal static class OrdinalOrder
{
    /// <summary>A sort has .NET's order if its filter has a sort default for this field. Release 0.6.0 ignores that.</summary>
    public const string Mark = "(ordinal)";

    private const byte FirstMoved = 0xEE, LastMoved = 0xEF, LastLead = 0xF4;

    /// <summary>Whether every other text is on the same side of this one in both orders.</summary>
    public static bool IsSameFor(string text) => !text.AsSpan().ContainsAnyInRange('\uD800', '\uFFFF');

    /// <summary>Gives the key of one value .NET's order. Returns the position of its first character in either range, or -1.</summary>
    public static int Apply(Span<byte> key, bool isInverted)
    {
        int mask = isInverted ? byte.MaxValue : 0, first = -1;
        if (key.IsEmpty || (key[0] ^ mask) != KeyBuffer.StringRank) return first;
        for (int at = key.Length - 1; at > 0; at--)
        {
            int lead = key[at] ^ mask;
            if (lead is < FirstMoved or > LastLead) continue;
            first = at;
            if (lead <= LastMoved) key[at] = (byte)((lead - FirstMoved + LastLead + 1) ^ mask);
        }

        return first;
    }
}
