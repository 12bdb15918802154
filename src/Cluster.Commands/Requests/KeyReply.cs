namespace Cluster.Commands.Requests;

/// <summary>The outcome of a <see cref="KeyRequest"/>. Its bytes are valid until the next one runs.</summary>
internal readonly ref struct KeyReply(KeyReply.Shape kind, long number = 0, ReadOnlySpan<byte> bytes = default)
{
    public readonly Shape Kind = kind;
    public readonly long Number = number;
    public readonly ReadOnlySpan<byte> Bytes = bytes;

    public enum Shape
    {
        Ok,
        Nil,
        Integer,
        Bulk,
        Error,
    }

    public static KeyReply Ok => new(Shape.Ok);

    public static KeyReply Nil => new(Shape.Nil);

    public static KeyReply Integer(long number) => new(Shape.Integer, number);

    public static KeyReply Bulk(ReadOnlySpan<byte> value) => new(Shape.Bulk, bytes: value);

    public static KeyReply Error(ReadOnlySpan<byte> text) => new(Shape.Error, bytes: text);
}
