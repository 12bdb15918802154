namespace Cluster.Commands.Dump;

/// <summary>The LZF format: runs of literal bytes, and references to earlier output.</summary>
internal static class Lzf
{
    /// <summary>The longest reference has 3 bytes and stands for 264.</summary>
    public const int RatioMax = 88;

    /// <summary>Returns false unless the input is valid and fills the output exactly.</summary>
    public static bool TryDecompress(ReadOnlySpan<byte> from, Span<byte> to)
    {
        int written = 0;
        while (from.Length >= 2)
        {
            int length = from[0] >> 5;
            if (length == 0)
            {
                length = from[0] + 1;
                if (length >= from.Length || !from.Slice(1, length).TryCopyTo(to[written..])) return false;
                written += length;
                from = from[(1 + length)..];
                continue;
            }

            int bytes = length == 7 ? 3 : 2;
            if (from.Length < bytes) return false;
            length += 2 + (bytes == 3 ? from[1] : 0);
            int distance = ((from[0] & 31) << 8) + from[bytes - 1] + 1;
            if (distance > written || length > to.Length - written) return false;
            // A reference may overlap its own output.
            for (; length > 0; length--, written++) to[written] = to[written - distance];
            from = from[bytes..];
        }

        return from.IsEmpty && written == to.Length;
    }
}
