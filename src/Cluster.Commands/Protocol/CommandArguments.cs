namespace Cluster.Commands.Protocol;

/// <summary>The place of one argument among a command's bytes.</summary>
internal readonly record struct ArgumentRange(int Start, int Length);

/// <summary>One parsed command. Argument 0 is its name.</summary>
internal readonly ref struct CommandArguments(ReadOnlySpan<byte> data, ReadOnlySpan<ArgumentRange> ranges)
{
    private readonly ReadOnlySpan<byte> _data = data;
    private readonly ReadOnlySpan<ArgumentRange> _ranges = ranges;

    public int Count => _ranges.Length;

    public ReadOnlySpan<byte> this[int index] => _data.Slice(_ranges[index].Start, _ranges[index].Length);

    /// <summary>The arguments from that index on, as a command of their own.</summary>
    public CommandArguments From(int index) => new(_data, _ranges[index..]);

    internal CommandArguments Take(int count) => new(_data, _ranges[..count]);

    /// <summary>Compares case-insensitively. <paramref name="word"/> must be ASCII.</summary>
    public bool Is(int index, ReadOnlySpan<byte> word) =>
        _ranges[index].Length == word.Length && System.Text.Ascii.EqualsIgnoreCase(this[index], word);

    /// <summary>A printable, truncated form of the argument for error messages.</summary>
    public string Text(int index) => Printable(this[index], 128);

    private static string Printable(ReadOnlySpan<byte> bytes, int most)
    {
        var text = new System.Text.StringBuilder();
        foreach (byte b in bytes.Length > most ? bytes[..most] : bytes) text.Append(b is >= 32 and < 127 ? (char)b : '?');
        return text.ToString();
    }
}
