namespace Cluster.Commands.Dump;

/// <summary>
/// What Redis had before the <see cref="Listpack"/>: `u32 bytes, u32 last offset, u16 elements`, the elements, and an end mark. Each
/// element begins with the size of the one before.
/// </summary>
internal static class Ziplist
{
    public const int HeaderBytes = 10;

    private const byte LongLength = 254, Zero = 0xf1, Twelve = 0xfd;

    public static ulong LengthAfter(byte first, scoped ref DumpInput input) => first < LongLength ? first : (uint)input.Integer(4);

    /// <summary>Returns null for a string.</summary>
    public static long? Next(scoped ref DumpInput input, out ReadOnlySpan<byte> text)
    {
        LengthAfter(input.Byte(), ref input);
        byte first = input.Byte();
        text = first <= DumpFormat.Length32 ? input.Take(input.LengthAfter(first)) : default;
        return first switch
        {
            <= DumpFormat.Length32 => null,
            >= Zero and <= Twelve => first - Zero,
            0xfe => input.Integer(1),
            0xc0 => input.Integer(2),
            0xf0 => input.Integer(3),
            0xd0 => input.Integer(4),
            0xe0 => input.Integer(8),
            _ => throw new DumpFormatException(),
        };
    }
}
