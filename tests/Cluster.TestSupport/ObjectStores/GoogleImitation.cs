using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Cluster.ObjectStores.Stores;

namespace Cluster.TestSupport.ObjectStores;

/// <summary>One in-memory bucket behind the JSON API of Google Cloud Storage, on a real socket.</summary>
internal sealed class GoogleImitation : IDisposable
{
    private const int PageLength = 5;
    private const int KeptBytes = 1 << 20;

    private readonly HttpListener _listener = new();
    private readonly Uri _endpoint = S3Proxy.FreeEndpoint();
    private readonly SortedDictionary<string, (byte[] Bytes, JsonNode Resource)> _objects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Upload> _uploads = [];
    private long _generation = 1_700_000_000_000_000;
    private int _requests;

    public GoogleImitation()
    {
        _listener.Prefixes.Add(_endpoint.ToString());
        _listener.Start();
        _ = Task.Run(AcceptAsync);
    }

    public bool IgnoresConditions { get; init; }

    /// <summary>The third request is throttled, and each large upload fails after its first MiB.</summary>
    public bool IsOverloaded { get; init; }

    /// <summary>The status with which a request fails, or null.</summary>
    public Func<HttpListenerRequest, int?> Fails { get; set; } = static _ => null;

    /// <summary>The body of such a failure. Null: JSON.</summary>
    public string? FailureText { get; init; }

    /// <summary>The server that it names for the rest of an upload. Null: itself.</summary>
    public Uri? SessionServer { get; init; }

    public string? LastAuthorization { get; private set; }

    public string? LastPath { get; private set; }

    public string Url(string path = "") => $"gs://bucket/{path}?endpoint={_endpoint}";

    public void Dispose() => _listener.Close();

    private static Answer Json(JsonNode body, int status = 200) => new(status, Encoding.UTF8.GetBytes(body.ToJsonString()));

    private static Answer Error(int status, string text) =>
        Json(new JsonObject { ["error"] = new JsonObject { ["message"] = text } }, status);

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _ = ServeAsync(await _listener.GetContextAsync());
        }
        catch (Exception error) when (error is HttpListenerException or InvalidOperationException)
        {
            // Closed.
        }
    }

    private async Task ServeAsync(HttpListenerContext context)
    {
        var response = context.Response;
        var body = new MemoryStream();
        await context.Request.InputStream.CopyToAsync(body);
        Answer answer;
        lock (_objects)
            answer = Route(context.Request, body.ToArray());
        (response.StatusCode, response.ContentLength64) = (answer.Status, answer.Body.Length);
        if (answer.Header is var (name, value))
            response.Headers[name] = value;
        await response.OutputStream.WriteAsync(answer.Body);
        response.Close();
    }

    private Answer Route(HttpListenerRequest request, byte[] body)
    {
        var query = request.QueryString;
        LastAuthorization = request.Headers["Authorization"];
        if (Fails(request) is { } status)
            return FailureText is null ? Error(status, "it fails") : new(status, Encoding.UTF8.GetBytes(FailureText));
        if (IsOverloaded && ++_requests == 3)
            return Error(429, "too many requests");
        LastPath = request.Url!.AbsolutePath;
        if (request.RawUrl!.Split('?')[0].Split("/storage/v1/b/bucket/o") is not [_, var path])
            return Error(404, "no such bucket");
        if (query["upload_id"] is { } id)
            return Continue(_uploads[id], ContentRangeHeaderValue.Parse(request.Headers["Content-Range"]!), body);
        if (request.HttpMethod == "POST")
            return Begin(request, body);
        if (path.Length == 0)
            return List(query["prefix"] ?? "", query["pageToken"] ?? query["startOffset"]);
        var name = Uri.UnescapeDataString(path[1..]);
        if (!_objects.TryGetValue(name, out var found))
            return Error(404, "no such object");
        if (request.HttpMethod == "DELETE" && _objects.Remove(name))
            return new(204, []);
        if (query["alt"] != "media")
            return Json(found.Resource);
        var generation = ("x-goog-generation", $"{found.Resource["generation"]}");
        if (request.Headers["Range"] is not { } header)
            return new(200, found.Bytes, generation);
        var range = RangeHeaderValue.Parse(header).Ranges.Single();
        return range.From < found.Bytes.Length
            ? new(206, found.Bytes[(int)range.From..(int)Math.Min(range.To + 1 ?? long.MaxValue, found.Bytes.Length)], generation)
            : new(416, []);
    }

    private Answer Begin(HttpListenerRequest request, byte[] body)
    {
        var match = request.QueryString["ifGenerationMatch"];
        if (request.QueryString["uploadType"] == "multipart")
        {
            var boundary = MediaTypeHeaderValue.Parse(request.ContentType!).Parameters.Single().Value!.Trim('"');
            var parts = Encoding.Latin1.GetString(body).Split($"\r\n--{boundary}")[..2]
                .Select(part => Encoding.Latin1.GetBytes(part.Split("\r\n\r\n", 2)[1])).ToList();
            return Publish(new(JsonNode.Parse(parts[0])!, match), parts[1]);
        }

        var id = $"{_uploads.Count}";
        _uploads[id] = new(JsonNode.Parse(body)!, match);
        return new(200, [], ("Location", $"{SessionServer ?? _endpoint}{request.RawUrl![1..]}&upload_id={id}"));
    }

    private Answer Continue(Upload upload, ContentRangeHeaderValue range, byte[] body)
    {
        if (upload.Outcome is not null)
            return upload.Outcome;
        if (range.HasRange && range.From != upload.Arrived.Length)
            return Error(400, "wrong offset");
        if (IsOverloaded && range.From == 0 && range.Length > HttpObjectStore.WholeBytesMax)
        {
            upload.Arrived = body[..KeptBytes];
            return Error(503, "unavailable");
        }

        upload.Arrived = [.. upload.Arrived, .. body];
        return upload.Arrived.Length == range.Length
            ? upload.Outcome = Publish(upload, upload.Arrived)
            : new(308, [], upload.Arrived is [] ? null : ("Range", $"bytes=0-{upload.Arrived.Length - 1}"));
    }

    private Answer Publish(Upload upload, byte[] bytes)
    {
        var (resource, name) = (upload.Resource, $"{upload.Resource["name"]}");
        if ($"{resource["md5Hash"]}" != Convert.ToBase64String(S3ObjectStore.Md5(new MemoryStream(bytes))))
            return Error(400, "the MD5 does not match");
        var current = _objects.TryGetValue(name, out var old) ? $"{old.Resource["generation"]}" : "0";
        if (!IgnoresConditions && upload.Match is not null && upload.Match != current)
            return Error(412, "the condition does not hold");
        (resource["generation"], resource["size"], resource["timeCreated"]) = ($"{++_generation}", $"{bytes.Length}", DateTime.UtcNow);
        _objects[name] = (bytes, resource);
        return Json(resource);
    }

    private Answer List(string prefix, string? from)
    {
        var names = _objects.Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(name, from) >= 0)
            .ToList();
        return Json(names.Count == 0 ? [] : new JsonObject
        {
            ["items"] = new JsonArray([.. names.Take(PageLength).Select(name => _objects[name].Resource.DeepClone())]),
            ["nextPageToken"] = names.ElementAtOrDefault(PageLength),
        });
    }

    private sealed record Answer(int Status, byte[] Body, (string Name, string Value)? Header = null);

    private sealed record Upload(JsonNode Resource, string? Match)
    {
        public byte[] Arrived { get; set; } = [];

        public Answer? Outcome { get; set; }
    }
}
