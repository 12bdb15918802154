namespace Cluster.Server.Http.ConsoleRoutes;

/// <param name="TooLong">Names that are left out for their length.</param>
/// <param name="Next">The cursor of the next page, or null. A page may be empty although more follow.</param>
internal sealed record KeyListDocument(KeyListDocument.KeyRow[] Keys, int TooLong, string? Next)
{
    public sealed record KeyRow(string Key, string Type);
}

/// <summary>Lists and reads keys with ordinary commands, as the caller. The work of one request does not grow with the data.</summary>
internal sealed class KeyBrowser(RespServices resp)
{
    private const int KeysAim = 100, CountMax = 1000, LookedAtMax = 300_000, NamesMax = 1500;

    public Task<KeyListDocument> ListAsync(ConsoleRequest request) => AsCallerAsync(request, async client =>
    {
        var (context, names) = (request.Context, new List<string>());
        // A glob needs its doubled backslash as it is.
        byte[] pattern = ByteText.Parse(context.Query("match")?.Replace(@"\\", @"\\\\", StringComparison.Ordinal) ?? "*");
        object[] filter = context.Query("type") is { } type ? ["MATCH", pattern, "TYPE", type] : ["MATCH", pattern];
        string cursor = context.Query("cursor") ?? "0";
        int tooLong = 0, scans = 0, lookedAt = 0, received = 0;
        do
        {
            int count = Math.Min(CountMax, KeysAim * ++scans);
            var reply = (await client.CallAsync(["SCAN", cursor, "COUNT", count, .. filter]).ConfigureAwait(false)).Items!;
            (cursor, var found) = (reply[0].Text!, reply[1].Items!);
            (lookedAt, received) = (lookedAt + count, received + found.Length);
            // SCAN itself lists every name, as in Redis.
            foreach (var name in found.Where(name => request.Caller.MayRead(request.Database, ByteText.Parse(name.Text!))))
            {
                if (name.Omitted is null) names.Add(name.Text!);
                else tooLong++;
            }
        }
        while (cursor != "0" && names.Count < KeysAim && lookedAt < LookedAtMax && received < NamesMax);

        names = [.. names.Distinct().Order(StringComparer.Ordinal)];
        var types = await client.PipelineAsync([.. names.Select(name => ConsoleRequest.Words("TYPE", ByteText.Parse(name)))])
            .ConfigureAwait(false);
        var rows = names.Zip(types, (name, reply) => new KeyListDocument.KeyRow(name, reply.OrThrow().Text!));
        return new KeyListDocument([.. rows.Where(row => row.Type != "none")], tooLong, cursor == "0" ? null : cursor);
    });

    public Task<ValueDocument> ReadAsync(ConsoleRequest request) =>
        AsCallerAsync(request, client => ValueDocument.ReadAsync(client.CallAsync, request.Key, request.Context.Query("cursor")));

    private Task<T> AsCallerAsync<T>(ConsoleRequest request, Func<LocalClient, Task<T>> use) =>
        LocalClient.RunAsync(resp, request, request.Caller.User!, use);
}
