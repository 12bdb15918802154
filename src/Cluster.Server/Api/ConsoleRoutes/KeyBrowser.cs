using Cluster.Server.Api.Access;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="TooLong">Names that are left out for their length.</param>
/// <param name="Next">The cursor of the next page, or null. A page may be empty although more follow.</param>
internal sealed record KeyListDocument(KeyListDocument.KeyRow[] Keys, int TooLong, string? Next)
{
    /// <param name="Bytes">As MEMORY USAGE gives it. Absent if the caller may not run that.</param>
    /// <param name="TtlMs">As PTTL gives it, so -1 without an expiry. Absent if the caller may not run that.</param>
    public sealed record KeyRow(string Key, string Type, long? Bytes = null, long? TtlMs = null);
}

/// <summary>Lists and reads keys with ordinary commands, as the caller. The work of one request does not grow with the data.</summary>
internal sealed class KeyBrowser(LocalPort port)
{
    private const int KeysAim = 100, CountMax = 1000, LookedAtMax = 300_000, NamesMax = 1500;

    /// <summary>The elements of one step of a search. Each is cut at 1 KiB, so they fit the budget of a reply.</summary>
    private const int SearchedMax = 1000;

    public Task<KeyListDocument> ListAsync(ConsoleRequest request) => AsCallerAsync(request, async client =>
    {
        if (request.Context.Query("key") is not null)
            return new(await RowsAsync(request, client, [ByteText.Of(request.Key)]).ConfigureAwait(false), TooLong: 0, Next: null);
        int aim = (int)Math.Clamp(request.Number("count"), KeysAim, CountMax);
        var (context, names) = (request.Context, new List<string>());
        var pattern = new TypedPattern(context.Query("match") ?? "*");
        object[] filter = context.Query("type") is { } type ? ["MATCH", pattern.Glob, "TYPE", type] : ["MATCH", pattern.Glob];
        string cursor = context.Query("cursor") ?? "0";
        int tooLong = 0, scans = 0, lookedAt = 0, received = 0;
        do
        {
            int count = Math.Min(CountMax, aim * ++scans);
            var reply = (await client.CallAsync(["SCAN", cursor, "COUNT", count, .. filter]).ConfigureAwait(false)).Items!;
            (cursor, var found) = (reply[0].Text!, reply[1].Items!);
            (lookedAt, received) = (lookedAt + count, received + found.Length);
            // SCAN itself lists every name, as in Redis.
            foreach (var name in found.Where(name => request.Caller.MayRead(request.Database, ByteText.Parse(name.Text!))))
            {
                if (name.Omitted is not null) tooLong++;
                else if (pattern.Matches(ByteText.Parse(name.Text!))) names.Add(name.Text!);
            }
        }
        while (cursor != "0" && names.Count < aim && lookedAt < LookedAtMax && received < NamesMax);

        var rows = await RowsAsync(request, client, [.. names.Distinct().Order(StringComparer.Ordinal)]).ConfigureAwait(false);
        return new KeyListDocument(rows, tooLong, cursor == "0" ? null : cursor);
    });

    public Task<ValueDocument> ReadAsync(ConsoleRequest request) => AsCallerAsync(request, async client =>
    {
        string? cursor = request.Context.Query("cursor");
        if (request.Context.Query("find") is not [_, ..] wanted)
            return await ValueDocument.ReadAsync(client.CallAsync, request.Key, cursor).ConfigureAwait(false);
        var part = await ValueDocument.ReadAsync(client.CallAsync, request.Key, cursor, SearchedMax).ConfigureAwait(false);
        return part.Containing(wanted);
    });

    private static async Task<KeyListDocument.KeyRow[]> RowsAsync(ConsoleRequest request, LocalClient client, string[] names)
    {
        byte[][] keys = Array.ConvertAll(names, ByteText.Parse);
        var types = await client.PipelineAsync([.. keys.Select(key => ConsoleRequest.Words("TYPE", key))]).ConfigureAwait(false);
        long?[] sizes = await MeasureAsync("MEMORY", "USAGE").ConfigureAwait(false);
        long?[] ttls = await MeasureAsync("PTTL").ConfigureAwait(false);
        var rows = names.Select((name, i) => new KeyListDocument.KeyRow(name, types[i].OrThrow().Text!, sizes[i], ttls[i]));
        return [.. rows.Where(row => row.Type != "none" && row.TtlMs != -2)];

        // A refused command would fill ACL LOG. One key's error, such as for a damaged value, must not hide the others.
        async Task<long?[]> MeasureAsync(params object[] command)
        {
            byte[][][] all = [.. keys.Select(key => ConsoleRequest.Words([.. command, key]))];
            if (!all.All(words => request.Caller.MayRun(request.Database, words))) return new long?[all.Length];
            var replies = await client.PipelineAsync(all).ConfigureAwait(false);
            return Array.ConvertAll(replies, reply => reply.Type == "integer" ? reply.ToNumber() : (long?)null);
        }
    }

    private Task<T> AsCallerAsync<T>(ConsoleRequest request, Func<LocalClient, Task<T>> use) =>
        LocalClient.RunAsync(port, request, request.Caller.User, use);
}
