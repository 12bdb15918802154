namespace Cluster.Commands.Journals;

/// <summary>An entry of a <see cref="Series"/>: a value, or above height 0 a reference to the node that ends with its number.</summary>
internal readonly record struct SeriesEntry(long Number, int Height, int ValueAt, int End)
{
    public static SeriesEntry At(ReadOnlySpan<byte> node, int offset)
    {
        long number = Varint.Read(node, ref offset);
        int form = (int)Varint.Read(node, ref offset);
        return (form & 1) == 0 ? new(number, 0, offset, offset + form / 2) : new(number, form / 2, offset, offset);
    }

    public static void WriteValue(ByteBuffer to, long number, ReadOnlySpan<byte> value)
    {
        to.AppendVarint(number);
        to.AppendVarint(2L * value.Length);
        to.Append(value);
    }

    public static void WriteReference(ByteBuffer to, long number, int height)
    {
        to.AppendVarint(number);
        to.AppendVarint(2 * height + 1);
    }

    public ReadOnlySpan<byte> ValueIn(ByteBuffer node) => node.Span[ValueAt..End];
}
