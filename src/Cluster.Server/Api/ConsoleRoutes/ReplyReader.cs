using System.Globalization;
using System.IO.Pipelines;
using Cluster.Server.Http.Serving;
using ClusterConnections;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Type">status, error, integer, string, nil or array.</param>
/// <param name="Text">As <see cref="ByteText"/>.</param>
/// <param name="Omitted">The bytes or items that were left out at its end.</param>
internal sealed record CommandReply(string Type, string? Text = null, CommandReply[]? Items = null, long? Omitted = null)
{
    /// <summary>In place of a string's text, if the reader is <see cref="ReplyReader.Unbounded"/>.</summary>
    internal byte[]? Bytes { get; init; }

    public long ToNumber() => long.Parse(Text!, CultureInfo.InvariantCulture);

    /// <exception cref="RequestRefusedException">It is an error.</exception>
    public CommandReply OrThrow() => Type != "error" ? this : throw new RequestRefusedException(
        RedisError.CodeOf(Text) switch
        {
            RedisCode.NoPerm => Status403Forbidden,
            RedisCode.Err or RedisCode.WrongType => Status400BadRequest,
            _ => Status503ServiceUnavailable,
        },
        Text!);
}

/// <summary>Reads the replies of the console's commands in bounded memory, and gives them the form that a page shows.</summary>
/// <param name="budgetBytes">For all its replies together.</param>
internal sealed class ReplyReader(PipeReader input, long budgetBytes = 4 << 20)
{
    public const int StringBytesMax = 16 << 10;

    /// <summary>The budget for commands that bound their replies themselves.</summary>
    public const long Unbounded = long.MaxValue;

    private readonly bool _isUnbounded = budgetBytes == Unbounded;
    private readonly RespReplyReader _reader =
        budgetBytes == Unbounded ? new() : new(budgetBytes, StringBytesMax, ConsoleRequest.KeyBytesMax);

    /// <exception cref="EndOfStreamException">The connection has ended.</exception>
    public async ValueTask<CommandReply> ReadAsync(CancellationToken cancellation)
    {
        while ((await input.ReadAsync(cancellation).ConfigureAwait(false)).Buffer is { IsEmpty: false } buffer)
        {
            var unread = buffer.FirstSpan;
            var reply = _reader.Take(ref unread);
            input.AdvanceTo(buffer.GetPosition(buffer.First.Length - unread.Length));
            if (reply is not null) return Shown(reply);
        }

        throw new EndOfStreamException();
    }

    private CommandReply Shown(RespReply reply) => reply.Kind switch
    {
        '_' => new("nil"),
        '*' => new("array", Items: [.. reply.Items!.Select(Shown)], Omitted: reply.Omitted > 0 ? reply.Omitted : null),
        '$' when _isUnbounded => new("string") { Bytes = reply.Bytes },
        '$' => new("string", ByteText.Of(reply.Bytes), Omitted: reply.Omitted > 0 ? reply.Omitted : null),
        _ => new(reply.Kind == '-' ? "error" : reply.Kind == ':' ? "integer" : "status", ByteText.Of(reply.Bytes)),
    };
}
