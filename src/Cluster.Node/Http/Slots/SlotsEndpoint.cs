using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Slots;
using Cluster.Node.Resp;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.Http;

/// <summary>
/// /api/slots lists the replication slots as the shard leaders report them. On /api/slots/NAME, POST creates, PUT advances and DELETE drops
/// a slot, on one shard (?shard=N) or all. These are idempotent, and any node forwards them to the leaders.
/// </summary>
internal sealed class SlotsEndpoint(RespServices resp, SharedSecrets secrets) : IDisposable
{
    public const string Path = "/api/slots";
    private const string LocalView = Path + "?view=local";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly NodeHttp _http = new(secrets, Patience);

    public void Dispose() => _http.Dispose();

    /// <summary>
    /// Handles a request under <see cref="Path"/>. Returns the status and writes the document to <paramref name="body"/>.
    /// </summary>
    public async Task<int> HandleAsync(HttpContext context, IBufferWriter<byte> body)
    {
        string name = context.Request.Path.Value![Path.Length..].TrimStart('/');
        string method = context.Request.Method;
        if (resp.Backend is not { } backend) return Fail(body, StatusCodes.Status503ServiceUnavailable, resp.Loading);
        if (name.Length == 0)
        {
            string view = context.Request.Query["view"].ToString();
            if (HttpMethods.IsPut(method)) return await SetLimitsAsync(backend, context.Request.Query, body).ConfigureAwait(false);
            if (!HttpMethods.IsGet(method) && !HttpMethods.IsHead(method))
                return Fail(body, StatusCodes.Status405MethodNotAllowed, $"expected GET or PUT {Path}, or POST, PUT or DELETE {Path}/NAME");
            if (view == "history") return await HistoryAsync(backend, body).ConfigureAwait(false);
            await ListAsync(backend, body, localOnly: view == "local").ConfigureAwait(false);
            return StatusCodes.Status200OK;
        }

        if (!TryRead(context, out var command, out string expected)) return Fail(body, StatusCodes.Status400BadRequest, expected);
        return await ChangeAsync(backend, context.Request.Query["shard"].ToString(), name, command, body).ConfigureAwait(false);
    }

    /// <summary>Sets the limits here and, unless a node sent the request, on all other nodes. A shard uses its leader's limits.</summary>
    private async Task<int> SetLimitsAsync(RespBackend backend, IQueryCollection query, IBufferWriter<byte> body)
    {
        if (!TryNumber(query, "maxRecords", out long records) || !TryNumber(query, "maxBytes", out long bytes)
            || !TryNumber(query, "maxIdle", out long idle) || idle > int.MaxValue || query["maxBytes"].Count == 0)
            return Fail(
                body, StatusCodes.Status400BadRequest, "expected ?maxBytes=N and optionally &maxRecords=N&maxIdle=SECONDS; 0: no limit");
        var set = backend.Slots is { } manager
            ? await manager.SetAsync(new SetSlotLimits(records, bytes, idle * 1_000_000)).ConfigureAwait(false)
            : null;
        var unreachable = new List<string>();
        if (set is null) unreachable.Add(resp.NodeName);
        if (query["view"] != "local")
        {
            var others = resp.Topology.Current.Nodes.Where(node => node.Id != resp.NodeId).ToArray();
            var answers = await Task.WhenAll(
                others.Select(node =>
                    PutAsync($"http://{node.Http}{Path}?view=local&maxRecords={records}&maxBytes={bytes}&maxIdle={idle}"))).ConfigureAwait(
                        false);
            for (int i = 0; i < others.Length; i++)
                if (!answers[i]) unreachable.Add(others[i].Name);
        }

        if (unreachable.Count > 0) return Fail(body, StatusCodes.Status503ServiceUnavailable,
            $"not set on {string.Join(", ", unreachable)}: repeat the request when these nodes are reachable");
        return await HistoryAsync(backend, body).ConfigureAwait(false);
    }

    private async Task<bool> PutAsync(string address)
    {
        try
        {
            using var response = await _http.Client.PutAsync(address, content: null).ConfigureAwait(false);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }

    private async Task<int> HistoryAsync(RespBackend backend, IBufferWriter<byte> body)
    {
        if (backend.Slots is not { } manager || await manager.GetAsync().ConfigureAwait(false) is not { } settings)
            return Fail(body, StatusCodes.Status503ServiceUnavailable, "this node's slot manager is not responding: try again");
        SlotsJson.Settings(body, resp.NodeName, settings);
        return StatusCodes.Status200OK;
    }

    private static bool TryRead(HttpContext context, out SlotCommand command, out string expected)
    {
        var query = context.Request.Query;
        command = default;
        if (HttpMethods.IsDelete(context.Request.Method))
        {
            expected = "";
            command = SlotCommand.Drop();
            return true;
        }

        if (HttpMethods.IsPut(context.Request.Method))
        {
            expected = "expected ?through=LSN, the last record that the consumer no longer needs, and optionally &now=true";
            if (!TryNumber(query, "through", out long through) || query["through"].Count == 0) return false;
            command = SlotCommand.Advance(through, query["now"] == "true");
            return true;
        }

        expected = "expected POST with kind=archiver or consumer, and optionally from=LSN, maxRecords=N, maxBytes=N, maxIdle=SECONDS; "
            + "or PUT, or DELETE";
        string kind = query["kind"].ToString();
        if (!HttpMethods.IsPost(context.Request.Method) || kind is not ("" or "archiver" or "consumer")
            || !TryNumber(query, "from", out long from)
            || !TryNumber(query, "maxRecords", out long records) || !TryNumber(query, "maxBytes", out long bytes)
            || !TryNumber(query, "maxIdle", out long idle) || idle > int.MaxValue) return false;
        command = SlotCommand.Create(kind == "archiver", from, records, bytes, TimeSpan.FromSeconds(idle));
        return true;
    }

    /// <summary>A missing parameter reads as 0.</summary>
    private static bool TryNumber(IQueryCollection query, string name, out long value)
    {
        value = 0;
        string text = query[name].ToString();
        return text.Length == 0 || long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);
    }

    private static async Task<int> ChangeAsync(
        RespBackend backend, string shard, string name, SlotCommand command, IBufferWriter<byte> body)
    {
        int first = 0, last = backend.Router.Shards - 1;
        if (shard.Length > 0)
        {
            if (!int.TryParse(shard, NumberStyles.None, CultureInfo.InvariantCulture, out first) || first > last)
                return Fail(body, StatusCodes.Status400BadRequest, $"expected a shard from 0 to {last}, got '{shard}'");
            last = first;
        }

        var slots = new SlotClient(backend.Router);
        var replies =
            await Task.WhenAll(Enumerable.Range(first, last - first + 1).Select(s => slots.Ask(s, name, command))).ConfigureAwait(false);
        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        json.WriteString("slot", name);
        json.WriteStartArray("shards");
        for (int i = 0; i < replies.Length; i++)
        {
            json.WriteStartObject();
            json.WriteNumber("shard", first + i);
            if (replies[i].Error is { } error) json.WriteString("error", error);
            else if (replies[i].Restart > 0) json.WriteNumber("restartLsn", replies[i].Restart);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        return replies.All(static reply => reply.Error is null) ? StatusCodes.Status200OK : StatusCodes.Status409Conflict;
    }

    private async Task ListAsync(RespBackend backend, IBufferWriter<byte> body, bool localOnly)
    {
        var topology = resp.Topology.Current;
        var directory = backend.Directory;
        var leaders = new Dictionary<Guid, Dictionary<int, JsonElement>?>();
        if (!localOnly)
        {
            // A parked shard's published state dates from when it was last active, so ask its leader.
            var others = Enumerable.Range(0, directory.Shards)
                .Select(s => directory[s].Leadership.Leader)
                .Where(node => node is { } id && id != resp.NodeId)
                .Select(node => node!.Value)
                .Distinct()
                .ToArray();
            var answers = await Task.WhenAll(others.Select(node => topology.Find(node) is { } view
                ? AskAsync(view.Http)
                : Task.FromResult<Dictionary<int, JsonElement>?>(null))).ConfigureAwait(false);
            for (int i = 0; i < others.Length; i++) leaders[others[i]] = answers[i];
        }

        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        json.WriteString("node", resp.NodeName);
        json.WriteStartArray("shards");
        for (int shard = 0; shard < directory.Shards; shard++)
        {
            var cell = directory[shard];
            if (cell.Leadership.Leader is { } leader && leaders.GetValueOrDefault(leader)?.TryGetValue(shard, out var known) == true)
                known.WriteTo(json);
            else SlotsJson.Shard(json, cell, leads: cell.Leadership.Leader == resp.NodeId, topology);
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>The shards that the node leads; null if it is unreachable or its response is incompatible.</summary>
    private async Task<Dictionary<int, JsonElement>?> AskAsync(string http)
    {
        try
        {
            using var stream = await _http.Client.GetStreamAsync($"http://{http}{LocalView}").ConfigureAwait(false);
            using var json = await JsonDocument.ParseAsync(stream).ConfigureAwait(false);
            return json.RootElement.GetProperty("shards")
                .EnumerateArray()
                .Where(static shard => shard.GetProperty("view").GetString() == "leader")
                .ToDictionary(static shard => shard.GetProperty("shard").GetInt32(), static shard => shard.Clone());
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or IOException or JsonException
            or KeyNotFoundException or InvalidOperationException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    private static int Fail(IBufferWriter<byte> body, int status, string text)
    {
        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        json.WriteString("error", text);
        json.WriteEndObject();
        return status;
    }
}
