using System.Buffers;
using System.Text.Json;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The routes of Hrana 1 have no streams. Each request runs as a pipeline of its own.</summary>
internal static class Hrana1
{
    /// <param name="type">execute or batch.</param>
    public static byte[] ToPipeline(ReadOnlySpan<byte> body, string type) => body.IndexOf((byte)'{') is >= 0 and var start
        ? [.. "{\"requests\":[{\"type\":"u8, .. JsonSerializer.SerializeToUtf8Bytes(type), (byte)',', .. body[(start + 1)..],
            .. ",{\"type\":\"close\"}]}"u8]
        : throw new SqlCallException(StatusCodes.Status400BadRequest, "the body is not a JSON object");

    /// <summary>Sends the first outcome of that pipeline.</summary>
    public static Task ReplyAsync(HttpContext context, SqlReply reply, string contentType)
    {
        var whole = new ArrayBufferWriter<byte>((int)reply.Length);
        whole.Write("{"u8);
        foreach (var piece in reply.Pieces()) whole.Write(piece.Span);
        var json = new Utf8JsonReader(whole.WrittenSpan);
        while (json.Read() && json is not { TokenType: JsonTokenType.StartObject, CurrentDepth: 3 })
        {
        }

        int start = (int)json.TokenStartIndex;
        bool isError = whole.WrittenSpan[..start].EndsWith("\"error\":"u8);
        json.Skip();
        int status = isError ? StatusCodes.Status400BadRequest : StatusCodes.Status200OK;
        return context.ReplyAsync(status, whole.WrittenMemory[start..(int)json.BytesConsumed], contentType);
    }
}
