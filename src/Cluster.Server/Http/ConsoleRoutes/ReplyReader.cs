using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Http.ConsoleRoutes;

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
        Text!.Split(' ')[0] switch
        {
            "NOPERM" => Status403Forbidden,
            "ERR" or "WRONGTYPE" => Status400BadRequest,
            _ => Status503ServiceUnavailable,
        },
        Text);
}

/// <summary>Reads RESP2 replies of any size in bounded memory: it keeps their start and counts the rest.</summary>
/// <param name="budgetBytes">For all its replies together.</param>
internal sealed class ReplyReader(PipeReader input, long budgetBytes = 4 << 20)
{
    public const int StringBytesMax = 16 << 10;

    /// <summary>The budget for commands that bound their replies themselves.</summary>
    public const long Unbounded = long.MaxValue;

    private const int DepthMax = 16, BytesPerItem = 64, HeaderBytesMax = 32;

    private readonly bool _isUnbounded = budgetBytes == Unbounded;
    private long _budget = budgetBytes;

    /// <exception cref="EndOfStreamException">The connection has ended.</exception>
    public async ValueTask<CommandReply> ReadAsync(CancellationToken cancellation, int depth = 0)
    {
        byte[] line = await LineAsync(StringBytesMax, cancellation).ConfigureAwait(false);
        _budget -= BytesPerItem + line.Length;
        if (line[0] is not ((byte)'$' or (byte)'*'))
            return new(line[0] == '-' ? "error" : line[0] == ':' ? "integer" : "status", ByteText.Of(line.AsSpan(1)));
        long length = LengthOf(line);
        if (length < 0) return new("nil");
        if (line[0] == '$')
        {
            long kept = _isUnbounded ? length : depth == 0 && _budget > 0 ? StringBytesMax : ConsoleRequest.KeyBytesMax;
            byte[] start = new byte[Math.Min(length, kept)];
            await TakeAsync(length + 2, start, cancellation).ConfigureAwait(false);
            if (_isUnbounded) return new("string") { Bytes = start };
            _budget -= start.Length;
            return new("string", ByteText.Of(start), Omitted: length > start.Length ? length - start.Length : null);
        }

        var items = new List<CommandReply>();
        while (items.Count < length && _budget > 0 && depth < DepthMax)
            items.Add(await ReadAsync(cancellation, depth + 1).ConfigureAwait(false));
        await SkipAsync(length - items.Count, cancellation).ConfigureAwait(false);
        return new("array", Items: [.. items], Omitted: length > items.Count ? length - items.Count : null);
    }

    private static long LengthOf(byte[] line) => long.Parse(line.AsSpan(1), CultureInfo.InvariantCulture);

    private async ValueTask SkipAsync(long replies, CancellationToken cancellation)
    {
        for (; replies > 0; replies--)
        {
            byte[] line = await LineAsync(HeaderBytesMax, cancellation).ConfigureAwait(false);
            if (line[0] == '*') replies += Math.Max(0, LengthOf(line));
            else if (line[0] == '$' && LengthOf(line) is >= 0 and var length)
                await TakeAsync(length + 2, [], cancellation).ConfigureAwait(false);
        }
    }

    private async ValueTask<byte[]> LineAsync(int bytesMax, CancellationToken cancellation)
    {
        for (byte[] line = []; ;)
        {
            var buffer = await NextAsync(cancellation).ConfigureAwait(false);
            var end = buffer.PositionOf((byte)'\n');
            var part = buffer.Slice(0, end ?? buffer.End);
            line = [.. line, .. part.Slice(0, Math.Min(part.Length, bytesMax - line.Length)).ToArray()];
            input.AdvanceTo(end is null ? buffer.End : buffer.GetPosition(part.Length + 1));
            if (end is not null) return line is [.., (byte)'\r'] ? line[..^1] : line;
        }
    }

    private async ValueTask TakeAsync(long length, byte[] start, CancellationToken cancellation)
    {
        for (long at = 0; at < length;)
        {
            var buffer = await NextAsync(cancellation).ConfigureAwait(false);
            var part = buffer.Slice(0, Math.Min(buffer.Length, length - at));
            if (at < start.Length) part.Slice(0, Math.Min(part.Length, start.Length - at)).CopyTo(start.AsSpan((int)at));
            at += part.Length;
            input.AdvanceTo(part.End);
        }
    }

    private async ValueTask<ReadOnlySequence<byte>> NextAsync(CancellationToken cancellation) =>
        (await input.ReadAsync(cancellation).ConfigureAwait(false)).Buffer is { IsEmpty: false } buffer
            ? buffer
            : throw new EndOfStreamException();
}
