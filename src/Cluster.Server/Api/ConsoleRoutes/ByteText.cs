using System.Buffers;
using System.Globalization;
using System.Text;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>
/// Any bytes as text that is safe to show and can be typed back. Visible UTF-8 stays as it is. The rest becomes \n, \r, \t or \xHH, and a
/// backslash is doubled.
/// </summary>
internal static class ByteText
{
    private const string Escaped = "\\\n\r\t", Letters = "\\nrt";

    public static string Of(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
        {
            bool isValid = Rune.DecodeFromUtf8(bytes, out var rune, out length) == OperationStatus.Done;
            if (Escaped.IndexOf((char)bytes[0]) is >= 0 and var known) text.Append('\\').Append(Letters[known]);
            else if (isValid && IsVisible(rune)) text.Append(CultureInfo.InvariantCulture, $"{rune}");
            else foreach (byte value in bytes[..length]) text.Append(CultureInfo.InvariantCulture, $"\\x{value:x2}");
        }

        return text.ToString();
    }

    /// <summary>A backslash that begins no escape stands for itself.</summary>
    public static byte[] Parse(string text)
    {
        var bytes = new List<byte>(text.Length);
        for (var rest = Encoding.UTF8.GetBytes(text).AsSpan(); !rest.IsEmpty;)
        {
            var (value, length) = rest switch
            {
                [(byte)'\\', var letter, ..] when Letters.IndexOf((char)letter) is >= 0 and var known => ((byte)Escaped[known], 2),
                [(byte)'\\', (byte)'x', _, _, ..]
                    when byte.TryParse(rest[2..4], NumberStyles.AllowHexSpecifier, null, out byte hex) => (hex, 4),
                _ => (rest[0], 1),
            };
            bytes.Add(value);
            rest = rest[length..];
        }

        return [.. bytes];
    }

    private static bool IsVisible(Rune rune) => Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);
}
