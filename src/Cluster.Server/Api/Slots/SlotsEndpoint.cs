using System.Text;
using Cluster.Archive.Upload;
using Cluster.Commands.Placement;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;
using Cluster.Shards.Batches;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Sources;
using Cluster.Storage.Slots;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Slots;

/// <summary>
/// Serves one request below /api/slots. A slot is changed on one shard (?shard=N) or all. The changes are idempotent, and any node forwards
/// them to the leaders.
/// </summary>
internal sealed class SlotsEndpoint(NodeHandle self, RespBackend backend, PeerClient peers, FeedSources sources, HttpContext context)
{
    public const string Path = "/api/slots";
    private const string LocalView = Path + "?view=local";
    private const string NoManager = "this node's slot manager is not responding: try again";

    /// <summary>A smaller number was meant in another unit.</summary>
    private const long LimitBytesMin = 1 << 20;

    private const string Usage =
        "expected POST with kind=elements, edits, consumer or archiver, or with kind=sqlite or bucket, source=NAME and any only=TABLE, "
        + "or with kind=keys, prefix=TEXT and db=N, and optionally from=LSN, maxRecords=N, maxBytes=N, maxIdle=SECONDS; "
        + "or PUT, or DELETE";

    private string Name => context.RouteValue("slot");

    public Task GetAsync() => context.Query("view") == "history" ? HistoryAsync() : ListAsync();

    public Task CreateAsync()
    {
        string? kind = context.Query("kind");
        bool hasSource = kind is SlotSource.SqliteKind or SlotSource.BucketKind;
        bool namesSource = context.Query("source") is not null || context.Query("only") is not null;
        bool hasPrefix = kind == KeyPrefix.Kind;
        bool namesPrefix = context.Query("prefix") is not null || context.Query("db") is not null;
        if (!(hasSource || hasPrefix || kind is null or "" or "archiver" or "consumer" or "elements" or "edits")
            || hasSource != namesSource || hasPrefix != namesPrefix
            || !context.TryNumber("from", out long from)
            || !TryLimits(out long records, out long bytes, out long idle))
            return InvalidAsync(Usage);
        var command = SlotCommand.Create(kind == "archiver", from, records, bytes, TimeSpan.FromSeconds(idle));
        if (hasSource) return CreateForSourceAsync(kind!, command with { SlotKind = ReplicationSlotKind.Source });
        if (hasPrefix) return CreateForPrefixAsync(command with { SlotKind = ReplicationSlotKind.Prefix });
        return ChangeAsync(kind switch
        {
            "archiver" or "consumer" => command,
            "edits" => command with { SlotKind = ReplicationSlotKind.Edits },
            _ => command with { SlotKind = ReplicationSlotKind.Elements },
        });
    }

    public Task AdvanceAsync() => context.Query("through") is not null && context.TryNumber("through", out long through)
        ? ChangeAsync(SlotCommand.Advance(through, context.Query("now") == "true"))
        : InvalidAsync("expected ?through=LSN, the last record that the consumer no longer needs, and optionally &now=true");

    public Task DropAsync() => ChangeAsync(SlotCommand.Drop());

    public Task RefuseAsync() => Name.Length > 0
        ? InvalidAsync(Usage)
        : context.FailAsync(Status405MethodNotAllowed, $"expected GET or PUT {Path}, or POST, PUT or DELETE {Path}/NAME");

    public Task SetLimitsAsync() => context.Query("maxBytes") is not null && TryLimits(out long records, out long bytes, out long idle)
        ? SetLimitsAsync(records, bytes, idle)
        : InvalidAsync("expected ?maxBytes=N and optionally &maxRecords=N&maxIdle=SECONDS; 0: no limit");

    private Task CreateForPrefixAsync(SlotCommand command)
    {
        if (!self.Topology.Features.Allows(Feature.SourceSlots))
            return InvalidAsync($"a slot for the keys with a prefix needs {Features.Lacking(Feature.SourceSlots)}");
        if (Name == ArchiveSource.SlotName) return InvalidAsync("a slot for the keys with a prefix cannot have the archive's name");
        if (!context.TryNumber("db", out long database) || database >= backend.Router.Databases)
            return InvalidAsync($"expected a database from 0 to {backend.Router.Databases - 1}, got '{context.Query("db")}'");
        string text = new KeyPrefix((byte)database, context.Query("prefix") ?? "").Text;
        return Encoding.UTF8.GetByteCount(text) <= ReplicationSlot.SourceBytesMax
            ? ChangeAsync(command with { Source = text })
            : InvalidAsync($"the prefix is too long: a slot stores at most {ReplicationSlot.SourceBytesMax} bytes");
    }

    private async Task CreateForSourceAsync(string kind, SlotCommand command)
    {
        SlotSource source;
        try
        {
            source = SlotSource.Of(kind, context.Query("source") ?? "", [.. context.Request.Query["only"].OfType<string>()]);
            FeedSources.RequireRight(Caller.Of(context), source);
            if (!self.Topology.Features.Allows(Feature.SourceSlots))
                throw new FormatException($"a slot for a database or bucket needs {Features.Lacking(Feature.SourceSlots)}");
            if (context.Query("shard") is not null || !command.Lsn.IsNone || Name == ArchiveSource.SlotName)
                throw new FormatException("a slot for a database or bucket takes neither a shard, nor an LSN, nor the archive's name");

            // A consumer creates its slot at each start, also while a migration has dropped a table.
            var known = await new SlotClient(backend.Router).AskAllAsync(Name, SlotCommand.Origin, context.RequestAborted, source.Home)
                .ConfigureAwait(false);
            if (known is not [(_, { Error: null })]) await sources.CheckNewAsync(source, context.RequestAborted).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ChangeFeedException or FormatException)
        {
            await context.FailAsync(FeedEndpoint.KindOf(e).Status, e.Message).ConfigureAwait(false);
            return;
        }

        await ChangeAsync(command with { Source = source.Text }).ConfigureAwait(false);
    }

    private async Task SetLimitsAsync(long records, long bytes, long idle)
    {
        if (bytes is > 0 and < LimitBytesMin)
        {
            await InvalidAsync($"a limit of {bytes} bytes would end every slot: expected at least {LimitBytesMin}, or 0 for no limit")
                .ConfigureAwait(false);
            return;
        }

        var limits = new SetSlotLimits(records, bytes, idle * 1_000_000);
        string? refusal = backend.Slots is { } manager ? await manager.ShareAsync(limits).ConfigureAwait(false) : NoManager;
        await (refusal is null ? HistoryAsync() : context.FailAsync(Status503ServiceUnavailable, refusal)).ConfigureAwait(false);
    }

    private async Task HistoryAsync()
    {
        var reply = backend.Slots is { } manager && await manager.GetAsync().ConfigureAwait(false) is { } settings
            ? context.ReplyJsonAsync(SlotHistoryDocument.Of(self.NodeName, settings))
            : context.FailAsync(Status503ServiceUnavailable, NoManager);
        await reply.ConfigureAwait(false);
    }

    private bool TryLimits(out long records, out long bytes, out long idle) =>
        context.TryNumber("maxRecords", out records) & context.TryNumber("maxBytes", out bytes) & context.TryNumber("maxIdle", out idle)
        && idle <= int.MaxValue;

    private Task InvalidAsync(string expected) => context.FailAsync(Status400BadRequest, expected);

    private async Task ChangeAsync(SlotCommand command)
    {
        // Either could cost others their data: by a full disk, or by a hole in the archive.
        bool exceedsFeed = command.Limits != default || context.Query("kind") == "archiver" || Name == ArchiveSource.SlotName;
        if (exceedsFeed && !Caller.Of(context).Has(Right.Admin))
        {
            await context.FailAsync(Status403Forbidden, "limits and archiver slots need the ACL rule http:admin").ConfigureAwait(false);
            return;
        }

        if (command.Kind != SlotCommandKind.Create && backend.RefusalOfRelease(Name) is { } harm)
        {
            await InvalidAsync(harm).ConfigureAwait(false);
            return;
        }

        var slots = new SlotClient(backend.Router);
        if (!context.TryNumber("shard", out long only, missing: -1) || only >= slots.Shards)
        {
            await InvalidAsync($"expected a shard from 0 to {slots.Shards - 1}, got '{context.Query("shard")}'").ConfigureAwait(false);
            return;
        }

        int? home = SlotSource.Parse(command.Source ?? "")?.Home;
        var refusal = command.Kind == SlotCommandKind.Create ? await ObstacleAsync(slots, command, home, only).ConfigureAwait(false) : null;
        var replies = refusal is { } refused ? [refused]
            : only < 0 ? await slots.AskAllAsync(Name, command, context.RequestAborted, home).ConfigureAwait(false)
            : [((int)only, await slots.Ask((int)only, Name, command).ConfigureAwait(false))];
        var rows = Array.ConvertAll(replies, row => SlotOutcome.ShardRow.Of(row.Shard, command, row.Reply));
        await context.ReplyJsonAsync(new SlotOutcome(Name, rows), rows.All(row => row.Error is null) ? Status200OK : Status409Conflict)
            .ConfigureAwait(false);
    }

    /// <summary>Null if the slot may be created.</summary>
    /// <param name="only">Negative for all shards.</param>
    private async Task<(int Shard, SlotReply Reply)?> ObstacleAsync(SlotClient slots, SlotCommand command, int? home, long only)
    {
        var map = slots.Map;
        int[] shards = SlotClient.WithFeeds(map);
        bool isWithoutCopy = !command.SlotKind.HasElements() && home is null;
        if (isWithoutCopy && (Name == ArchiveSource.SlotName || shards.All(map.Serving.Contains))) return null;

        // A slot without a copy need not be in all shards.
        if (isWithoutCopy && only >= 0) shards = Array.FindAll(shards, shard => shard == only || !map.Serving.Contains(shard));
        var rows = await Task.WhenAll(shards.Select(async shard =>
        {
            var reply = await slots.Ask(shard, Name, SlotCommand.Origin).ConfigureAwait(false);
            bool hasSlot = isWithoutCopy && SlotErrors.IsWithoutElements(reply.Error);
            return (Shard: shard, Reply: hasSlot ? new SlotReply(null, 0) : reply);
        })).ConfigureAwait(false);

        // The slot of a database or bucket is in one shard, so the others cannot refuse its name.
        foreach (var (shard, reply) in rows.Where(row => row.Reply.Error is null && row.Reply.Source != (command.Source ?? "")))
        {
            string other = SlotSource.Describe(reply.Source) ?? "the keys";
            return (shard, new($"ERR the slot '{Name}' follows {other}: use another name, or first run `cluster slot drop {Name}`", 0));
        }

        return GapIn(Array.FindAll(rows, row => home is not { } hashSlot || map[row.Shard].Keys.Owns(0, hashSlot)), map);
    }

    /// <summary>
    /// A cursor in a replaced shard goes on where its children got the slot. If a child got it anew, that would skip its earlier changes.
    /// </summary>
    private (int Shard, SlotReply Reply)? GapIn((int Shard, SlotReply Reply)[] rows, ShardMap map)
    {
        var replaced = Array.FindAll(rows, row => !map.Serving.Contains(row.Shard));
        if (replaced is [] || rows.Except(replaced).Where(static row => row.Reply.Error is not null).ToList() is not [var lacking, ..])
            return null;
        foreach (var row in rows)
            if (row.Reply.Error is { } error && ChangeFeedException.Of(error).IsTransient) return row;
        string advice = $"ERR this shard has lost the slot since a resharding: first run `cluster slot drop {Name}`";
        return Array.Exists(replaced, static row => row.Reply.Error is null) ? (lacking.Shard, new SlotReply(advice, 0)) : null;
    }

    private async Task ListAsync()
    {
        var topology = self.Topology.Current;
        var map = backend.Router.Map;
        var cells = map.Running.Select(shard => backend.Directory[shard]).ToArray();
        // A parked shard's published state dates from when it was last active, so ask its leader.
        var answers = topology.Nodes
            .Where(node => !context.IsLocalView() && node.Id != self.NodeId && cells.Any(cell => cell.Leadership.Leader == node.Id))
            .ToDictionary(node => node.Id, node => peers.AskAsync<SlotList>(node, HttpMethod.Get, LocalView));
        var rows = await Task.WhenAll(cells.Select(async cell =>
        {
            var leader = cell.Leadership.Leader;
            var known = leader is { } id && answers.TryGetValue(id, out var answer) ? await answer.ConfigureAwait(false) : null;
            return known?.Shards.FirstOrDefault(row => row.Shard == cell.Shard && row.View == "leader")
                ?? SlotList.RowOf(cell, leader == self.NodeId, topology);
        })).ConfigureAwait(false);
        await context.ReplyJsonAsync(new SlotList(self.NodeName, [.. rows.Select(row => row.In(map))])).ConfigureAwait(false);
    }
}
