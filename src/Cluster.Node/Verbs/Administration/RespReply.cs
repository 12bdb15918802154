using System.Text;

namespace Cluster.Node.Verbs.Administration;

/// <summary>A reply in RESP2.</summary>
/// <param name="Kind">Its first character, or `_` for nil.</param>
internal sealed record RespReply(char Kind, byte[] Bytes, List<RespReply>? Items = null)
{
    private const int DepthMax = 8;

    public bool IsError => Kind == '-';

    public string Text => Encoding.UTF8.GetString(Bytes);

    public long Number => StrictInteger.TryParse(Bytes, out long number) ? number : throw new IOException("expected a number as reply");

    public RespReply this[int index] => index < Items?.Count ? Items[index] : throw new IOException("expected a longer reply");

    public static RespReply Read(ByteSource input, int depth = 0)
    {
        var line = input.Line();
        char kind = line.IsEmpty ? ' ' : (char)line[0];
        if (kind is '+' or '-' or ':') return new(kind, line[1..].ToArray());
        bool isSized = kind == '$' || (kind == '*' && depth < DepthMax);
        if (!isSized || !StrictInteger.TryParse(line[1..], out long size) || size > ReplyBuffer.BytesMax)
            throw new IOException("the reply is not in the Redis protocol");
        if (size < 0) return new('_', []);
        if (kind == '*')
        {
            List<RespReply> items = [];
            while (items.Count < size) items.Add(Read(input, depth + 1));
            return new(kind, [], items);
        }

        byte[] bytes = new byte[size];
        for (int at = 0; at < size; at += ByteSource.BufferBytes)
            input.Take(Math.Min(ByteSource.BufferBytes, bytes.Length - at)).CopyTo(bytes.AsSpan(at));
        input.Take(2);
        return new(kind, bytes);
    }
}
