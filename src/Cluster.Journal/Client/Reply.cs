using ClusterConnections;

namespace Akka.Persistence.Replicated.Client;

/// <summary>The reply to a journal command. The default is nil or OK.</summary>
internal readonly record struct Reply(long Number = 0, byte[]? Bytes = null, Reply[]? Items = null, string? Error = null)
{
    public Reply this[Index index] => Items![index];

    public static Reply Of(RespReply reply) => reply.Kind switch
    {
        ':' => new(reply.Number),
        '$' => new(Bytes: reply.Bytes),
        '*' => new(Items: [.. reply.Items!.Select(Of)]),
        '-' => new(Error: reply.Text),
        _ => default,
    };
}
