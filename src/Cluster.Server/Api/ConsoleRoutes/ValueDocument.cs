using System.Text;
using Cluster.Server.Http.Serving;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>One part of a key's value.</summary>
/// <param name="Type">As TYPE names it.</param>
/// <param name="Length">The bytes of a string or JSON document, or the elements of a collection.</param>
/// <param name="Rows">As <see cref="ByteText"/>. A string or JSON document has one cell.</param>
/// <param name="Next">The cursor of the next part, or null.</param>
internal sealed record ValueDocument(string Type, long? TtlMs, long Length, string[][] Rows, string? Next)
{
    public static readonly ValueDocument None = new("none", null, 0, [], null);

    private const int RowsAim = 50;
    private const string Json = "ReJSON-RL";

    /// <param name="call">Runs a command on the live keys, or on those of a restored shard.</param>
    public static async Task<ValueDocument> ReadAsync(
        Func<object[], Task<CommandReply>> call, byte[] key, string? cursor, int rowsAim = RowsAim)
    {
        string type = (await call(["TYPE", key]).ConfigureAwait(false)).Text!;
        if (type == None.Type) return None;
        long from = 0, step = type == "string" ? ReplyReader.StringBytesMax : rowsAim;
        if (type is "string" or "list" or "zset" && !HttpExchange.TryNumber(cursor ?? "0", out from))
            throw ConsoleRequest.Invalid("cursor: expected `next` of the part before");
        (string Count, object[] Read) commands = type switch
        {
            "string" => ("STRLEN", ["GETRANGE", key, from, from + step - 1]),
            "list" => ("LLEN", ["LRANGE", key, from, from + step - 1]),
            "zset" => ("ZCARD", ["ZRANGE", key, from, from + step - 1, "WITHSCORES"]),
            "hash" => ("HLEN", ["HSCAN", key, cursor ?? "0", "COUNT", step]),
            "set" => ("SCARD", ["SSCAN", key, cursor ?? "0", "COUNT", step]),
            Json => ("JSON.DEBUG", ["JSON.GET", key]),
            _ => ("XLEN", ["XRANGE", key, cursor ?? "-", "+", "COUNT", step]),
        };
        long ttl = (await call(["PTTL", key]).ConfigureAwait(false)).ToNumber();
        long length = (await call(type == Json ? [commands.Count, "MEMORY", key] : [commands.Count, key]).ConfigureAwait(false)).ToNumber();
        var part = await call(commands.Read).ConfigureAwait(false);
        var items = part.Items ?? [part];
        string? after = from + step < length ? $"{from + step}" : null;
        (IEnumerable<string[]> rows, string? next) = type switch
        {
            "list" => (items.Select((item, index) => new[] { $"{from + index}", CellOf(item) }), after),
            "hash" or "set" => (items[1].Items!.Select(CellOf).Chunk(type == "hash" ? 2 : 1), items[0].Text == "0" ? null : items[0].Text),
            Json => ([[CellOf(part)]], null),
            "stream" => (
                items.Select(entry => entry.Items!.Select(CellOf).ToArray()),
                items.Length >= rowsAim || part.Omitted > 0 ? "(" + items.Last(entry => entry.Items is [_, ..]).Items![0].Text : null),
            _ => (items.Select(CellOf).Chunk(2), after),
        };
        return new(type, ttl < 0 ? null : ttl, length, [.. rows], next);
    }

    /// <summary>With only the elements that contain that text, as it is typed or as its escapes mean it.</summary>
    public ValueDocument Containing(string text)
    {
        byte[][] readings = [Encoding.UTF8.GetBytes(text), ByteText.Parse(text)];
        int indexes = Type == "list" ? 1 : 0;
        return this with { Rows = Array.FindAll(Rows, row => row.Skip(indexes).Select(ByteText.Parse).Any(Contains)) };

        bool Contains(byte[] cell) => readings.Any(wanted => cell.AsSpan().IndexOf(wanted) >= 0);
    }

    private static string CellOf(CommandReply reply) =>
        (reply.Text ?? string.Join('\n', reply.Items!.Select(CellOf).Chunk(2).Select(pair => string.Join(": ", pair))))
        + (reply.Omitted is { } more ? $"… ({more} more{(reply.Items is null ? " bytes" : "")})" : "");
}
