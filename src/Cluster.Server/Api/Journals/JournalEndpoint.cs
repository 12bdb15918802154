using System.Text;
using Cluster.Commands.Journals;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Verbs;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Server.Users;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;
using static Cluster.Server.Http.Serving.HttpRoute;

namespace Cluster.Server.Api.Journals;

/// <summary>Lists, shows and drops the journals of Akka.Persistence, for one request of the console or the command line.</summary>
internal sealed class JournalEndpoint(ConsoleRequest request, LocalClient client)
{
    private const int PageRows = 100;

    /// <summary>Of the partitions (docs/formats/journal.md).</summary>
    private static readonly int[] HashTags = [18, 455, 83, 223, 105, 443, 95, 235, 265, 375, 413, 155, 273, 363, 405, 48];

    private string[] Keys => field ??= KeysOf(request.Text("journal"));

    public static HttpRoute[] Routes(LocalPort port, ConfirmedRuns confirmed)
    {
        var drop = confirmed.Of("drop of a journal", Serving(one => one.DropAsync()));
        return
        [
            new(Get, "/api/journals", Replying(Serving(one => one.ListAsync(), Caller.Node)), Right.Keys),
            new(Delete, "/api/journals", Replying(drop), Right.Keys) { IsAudited = true },
            new(Get, "/api/journals/ids", Replying(Serving(one => one.IdsAsync())), Right.Keys),
            new(Get, "/api/journals/events", Replying(Serving(one => one.EventsAsync())), Right.Keys),
        ];

        Func<ConsoleRequest, Task<T>> Serving<T>(Func<JournalEndpoint, Task<T>> serve, Caller? runsAs = null) =>
            request => LocalClient.RunAsync(
                port, request, (runsAs ?? request.Caller).User, client => serve(new(request, client)), ReplyReader.Unbounded);
    }

    internal static string[] KeysOf(string journal) => [.. HashTags.Select(tag => $"journal:{journal}:{{{tag}}}")];

    private static IEnumerable<(long Number, byte[] Value)> EntriesOf(CommandReply page)
    {
        for (var entry = default(SeriesEntry); entry.End < page.Bytes!.Length;)
        {
            entry = SeriesEntry.At(page.Bytes, entry.End);
            yield return (entry.Number, page.Bytes[entry.ValueAt..entry.End]);
        }
    }

    private static byte[] EventsOf(byte[] id) => [JournalKeys.Events, .. id];

    /// <summary>The node scans, because an application's user may not. The reply has only the journals that the caller may read.</summary>
    private async Task<JournalsDocument> ListAsync()
    {
        List<JournalsDocument.JournalRow> rows = [];
        var partitions = await ScanAsync("JOURNAL.PARTITIONS", KeysOf("")).ConfigureAwait(false);
        var names = partitions.Select(key => key.Split(':') is ["journal", var name, _] ? name : null).OfType<string>().Distinct();
        foreach (string name in names.Order(StringComparer.Ordinal))
        {
            if (!request.Caller.MayRun(0, Words("JOURNAL.STATE", KeysOf(name)[0]))) continue;
            var states = await EachAsync(KeysOf(name), key => ["JOURNAL.STATE", key]).ConfigureAwait(false);
            rows.Add(new(name, states.Any(state => state.Bytes is [PartitionState.Dropping, ..]) ? "dropping"
                : states.Any(state => state.Bytes is [PartitionState.Migrating, ..]) ? "migrating" : "open",
                MayDrop: request.Caller.MayRun(0, Words(["JOURNAL.ERASE", 0, .. KeysOf(name)]))));
        }

        return new([.. rows]);
    }

    /// <summary>C86: all partitions are closed before the first key goes, and opened after the last.</summary>
    private async Task<CommandReply> DropAsync()
    {
        request.Require(["JOURNAL.ERASE", 0, .. Keys]);
        byte[] dropping = [PartitionState.Dropping];
        for (bool isClosed = false; !isClosed;)
        {
            var states = await EachAsync(Keys, key => ["JOURNAL.STATE", key]).ConfigureAwait(false);
            var claims = await EachAsync(Keys.Zip(states), one => ["JOURNAL.CLAIM", one.First, one.Second.Bytes!, dropping])
                .ConfigureAwait(false);
            isClosed = claims.All(claim => claim.ToNumber() == 1);
        }

        await ScanAsync("JOURNAL.ERASE", Keys).ConfigureAwait(false);
        await EachAsync(Keys, key => ["JOURNAL.CLAIM", key, dropping, ""]).ConfigureAwait(false);
        return new("status", "OK");
    }

    /// <summary>The cursor is a stage and a position. The first 16 stages read the lists of ids, and the others scan the shards.</summary>
    private async Task<JournalIdsDocument> IdsAsync()
    {
        if ((request.Context.Query("cursor") ?? "0-0").Split('-') is not [var first, var second]
            || !int.TryParse(first, out int stage) || !long.TryParse(second, out long position))
            throw Invalid("cursor: expected the field next of the reply before");
        string[][] shards = await GroupAsync(Keys).ConfigureAwait(false);
        List<JournalIdsDocument.IdRow> rows = [];
        int stages = Keys.Length + shards.Length;
        for (int steps = 0; stage < stages && rows.Count < PageRows && steps < PageRows; steps++)
        {
            position = await (stage < Keys.Length
                ? AddListedAsync(Keys[stage], position, rows)
                : AddUnlistedAsync(shards[stage - Keys.Length], position, rows)).ConfigureAwait(false);
            if (position == 0) stage++;
        }

        return new([.. rows.Distinct().OrderBy(row => row.Id, StringComparer.Ordinal)], stage < stages ? $"{stage}-{position}" : null);
    }

    private async Task<long> AddListedAsync(string key, long from, List<JournalIdsDocument.IdRow> rows)
    {
        var page = await client.CallAsync("JOURNAL.READ", key, "i", from, long.MaxValue).ConfigureAwait(false);
        var ids = EntriesOf(page.Items![1]).Take(PageRows).ToList();
        rows.AddRange(await DescribeAsync(key, [.. ids.Select(id => id.Value)]).ConfigureAwait(false));
        return ids.Count == 0 ? 0 : ids[^1].Number + 1;
    }

    /// <summary>The ids that have snapshots, and never had an event.</summary>
    private async Task<long> AddUnlistedAsync(string[] keys, long cursor, List<JournalIdsDocument.IdRow> rows)
    {
        var found = (await client.CallAsync(["JOURNAL.SNAPSHOTS", cursor, .. keys]).ConfigureAwait(false)).Items!;
        foreach (string key in keys)
        {
            var described = await DescribeAsync(key, [.. found[..^1].Select(id => id.Bytes!)]).ConfigureAwait(false);
            rows.AddRange(described.Where(row => row is { Highest: 0, Snapshot: not null }));
        }

        return found[^1].ToNumber();
    }

    private async Task<IEnumerable<JournalIdsDocument.IdRow>> DescribeAsync(string key, byte[][] ids)
    {
        var highest = await EachAsync(ids, id => ["JOURNAL.PEEK", key, EventsOf(id)]).ConfigureAwait(false);
        var snapshots = await EachAsync(ids, id => ["JOURNAL.LIST", key, id, long.MaxValue]).ConfigureAwait(false);
        return ids.Select((id, i) =>
            new JournalIdsDocument.IdRow(ByteText.Of(id), highest[i].ToNumber(), EntriesOf(snapshots[i]).Max(one => (long?)one.Number)));
    }

    private async Task<JournalEventsDocument> EventsAsync()
    {
        byte[] series = EventsOf(ByteText.Parse(request.Text("id")));
        var lasts = await EachAsync(Keys, key => ["JOURNAL.PEEK", key, series]).ConfigureAwait(false);
        var (partition, highest) = lasts.Select(last => last.ToNumber()).Index().MaxBy(last => last.Item);
        var page = await client.CallAsync("JOURNAL.READ", Keys[partition], series, request.Number("from"), highest).ConfigureAwait(false);
        var entries = EntriesOf(page.Items![1]).Take(PageRows).ToList();
        var events = entries.Select(entry => JournalEvent.Read(partition, entry.Number, entry.Value)).OfType<JournalEvent>();
        return new([.. events], highest, entries is [.., var last] && last.Number < highest ? last.Number + 1 : null);
    }

    /// <summary>A move that parts the keys of a shard meanwhile fails the request.</summary>
    private async Task<HashSet<string>> ScanAsync(string command, string[] keys)
    {
        HashSet<string> names = [];
        foreach (string[] shard in await GroupAsync(keys).ConfigureAwait(false))
        {
            for (long? cursor = null; cursor != 0;)
            {
                var found = (await client.CallAsync([command, cursor ?? 0, .. shard]).ConfigureAwait(false)).Items!;
                names.UnionWith(found[..^1].Select(name => Encoding.UTF8.GetString(name.Bytes!)));
                cursor = found[^1].ToNumber();
            }
        }

        return names;
    }

    private async Task<string[][]> GroupAsync(string[] keys)
    {
        var shards = await EachAsync(keys, key => ["JOURNAL.SHARD", key]).ConfigureAwait(false);
        return [.. keys.Zip(shards).GroupBy(one => one.Second.Text, one => one.First, (_, group) => group.ToArray())];
    }

    private async Task<CommandReply[]> EachAsync<T>(IEnumerable<T> items, Func<T, object[]> command)
    {
        var replies = await client.PipelineAsync([.. items.Select(item => Words(command(item)))]).ConfigureAwait(false);
        return [.. replies.Select(reply => reply.OrThrow())];
    }
}
