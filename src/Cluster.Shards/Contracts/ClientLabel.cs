using System.Buffers.Binary;
using System.Text;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Contracts;

/// <summary>The client of a batch, for a leader that may have to name it.</summary>
/// <param name="Id">As in CLIENT LIST on that node.</param>
/// <param name="Text">For people, in at most 255 characters of ASCII. Null unless a move may need it.</param>
internal readonly record struct ClientLabel(Guid Node, long Id, string? Text = null)
{
    /// <summary>16 node, i64 id, u8 length of the text.</summary>
    private const int HeadBytes = 25;

    public int Bytes => Id == 0 ? 0 : HeadBytes + (Text?.Length ?? 0);

    public static ClientLabel Read(ref ReadOnlySpan<byte> from)
    {
        if (from.Length < HeadBytes || from.Length < HeadBytes + from[HeadBytes - 1])
            throw new CommandFormatException("a batch is shorter than the label of its client");
        var text = from.Slice(HeadBytes, from[HeadBytes - 1]);
        var label = new ClientLabel(
            new Guid(from[..16]), BinaryPrimitives.ReadInt64LittleEndian(from[16..]), text.IsEmpty ? null : Encoding.ASCII.GetString(text));
        from = from[(HeadBytes + text.Length)..];
        return label;
    }

    public void Write(Span<byte> to)
    {
        Node.TryWriteBytes(to);
        BinaryPrimitives.WriteInt64LittleEndian(to[16..], Id);
        to[HeadBytes - 1] = checked((byte)Encoding.ASCII.GetBytes(Text, to[HeadBytes..]));
    }
}
