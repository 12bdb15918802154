using System.Text;

namespace Cluster.ObjectStores.Age;

/// <summary>The Base64 of age headers: standard alphabet, no padding, canonical encodings only.</summary>
internal static class AgeBase64
{
    public static string Encode(ReadOnlySpan<byte> data) => Convert.ToBase64String(data).TrimEnd('=');

    /// <summary>Null unless the text is exactly what <see cref="Encode"/> makes of some bytes.</summary>
    public static byte[]? Decode(string text)
    {
        string padded = text.PadRight((text.Length + 3) / 4 * 4, '=');
        byte[] data = new byte[padded.Length / 4 * 3];
        if (!Convert.TryFromBase64String(padded, data, out int length)) return null;
        // Convert also accepts white space, padding and stray bits at the end.
        return Encode(data.AsSpan(0, length)) == text ? data[..length] : null;
    }

    /// <inheritdoc cref="Decode(string)"/>
    public static byte[]? Decode(ReadOnlySpan<byte> text) => Decode(Encoding.Latin1.GetString(text));
}
