using System.Text;
using Cluster.Buckets;
using Cluster.Node.PageLogs;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MongoDB.Bson;

namespace Cluster.Node.BucketCluster;

/// <summary>Translates a route below /api/buckets into a command and its arguments.</summary>
internal sealed class BucketRequest
{
    public const string List = "list";
    public const string Drop = "drop";

    private const int WaitSecondsMax = 30;

    private readonly HttpContext _context;
    private readonly string[] _path;

    public BucketRequest(HttpContext context)
    {
        _context = context;
        string rawPath = RawTarget(context).Split('?')[0];
        _path = [.. rawPath.Split('/', StringSplitOptions.RemoveEmptyEntries).Skip(2).Select(Uri.UnescapeDataString)];
        Command = _path switch
        {
            [] => ByMethod(get: List),
            [var name, ..] when !PageLogName.IsValid(name) =>
                throw new BadHttpRequestException($"expected a bucket name of {PageLogName.Rule}"),
            [_] => ByMethod(get: "status", delete: Drop),
            [_, "documents"] => ByMethod(get: "find", post: "insert"),
            [_, "documents", _] => ByMethod(get: "find", put: "replace", delete: "delete"),
            [_, var read] when BucketCommands.Reads.Contains(read) => ByMethod(get: read, post: read),
            [_, var write] when BucketCommands.Writes.Contains(write) => ByMethod(post: write),
            _ => throw new BadHttpRequestException(
                "no such route; after the bucket's name, expected documents, "
                + string.Join(", ", [.. BucketCommands.Reads, .. BucketCommands.Writes]),
                StatusCodes.Status404NotFound),
        };

        // Clients and proxies shorten NAME/documents/.. to NAME/.
        if (Command == Drop && rawPath != $"{BucketEndpoint.Path}/{Bucket}")
            throw new BadHttpRequestException($"to delete the whole bucket, use exactly the path {BucketEndpoint.Path}/{Bucket}");
    }

    public string Bucket => _path[0];

    public string Command { get; }

    public bool IsOneDocument => _path.Length == 3;

    public bool IsList => Command is "find" or "changes" && !IsOneDocument;

    /// <summary>Set by <see cref="Parse"/>.</summary>
    public bool IsLocal { get; private set; }

    /// <summary>Set by <see cref="Parse"/>.</summary>
    public TimeSpan Wait { get; private set; }

    /// <summary>Set by <see cref="Parse"/>.</summary>
    public JsonForm Form { get; private set; }

    /// <summary>The decoded path cannot distinguish an escaped slash in an id from an escaped percent sign.</summary>
    public static string RawTarget(HttpContext context) =>
        context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget is ['/', ..] raw
            ? raw
            : context.Request.Path + context.Request.QueryString;

    public BucketCommand Parse(ReadOnlyMemory<byte> body)
    {
        BsonDocument arguments = (_path, Command) switch
        {
            ([_, "documents"], "insert") => new("documents", JsonInput.ParseMany(body)),
            ([_, _, var id], "replace") => new() { ["id"] = IdOf(id), ["document"] = JsonInput.Parse(body), ["upsert"] = true },
            ([_, _, _], "delete") when body.Span.Trim("{} \r\n"u8).Length > 0 =>
                throw new BadHttpRequestException("this route takes no body; for a condition, POST a filter to the bucket's delete"),
            ([_, _, var id], _) => new("filter", BucketQuery.ById(IdOf(id)).Filter),
            _ => body.IsEmpty ? [] : JsonInput.AsDocument(JsonInput.Parse(body), "the body"),
        };
        foreach (var (name, values) in _context.Request.Query)
        {
            if (arguments.Contains(name) || values is not [{ } text]) throw new BadHttpRequestException($"\"{name}\" is given twice");
            arguments[name] = text is "true" or "false" or ['{' or '[' or '"', ..] || IsInteger(text) ? Json(text) : text;
        }

        var options = new BucketArguments(arguments);
        if (BucketCommands.Reads.Contains(Command))
        {
            (IsLocal, Form) = (options.Flag("local"), options.Flag("exact") ? JsonForm.Exact : JsonForm.Relaxed);
            arguments.Remove("exact");
            arguments.Remove("local");
        }

        if (Command == "changes")
        {
            Wait = TimeSpan.FromSeconds(Math.Min(options.Number("wait") ?? 0, WaitSecondsMax));
            arguments.Remove("wait");
        }

        return BucketCommands.Parse(Command, arguments);
    }

    private static BsonValue IdOf(string text) =>
        ObjectId.TryParse(text, out var id) ? id : text is ['{' or '"', ..] || IsInteger(text) ? Json(text) : text;

    private static bool IsInteger(string text) => long.TryParse(text, out long number) && text == $"{number}";

    private static BsonValue Json(string text) => JsonInput.Parse(Encoding.UTF8.GetBytes(text));

    private string ByMethod(string? get = null, string? post = null, string? put = null, string? delete = null)
    {
        (string Method, string? Command)[] routes = [("GET", get), ("HEAD", get), ("POST", post), ("PUT", put), ("DELETE", delete)];
        if (Array.Find(routes, route => route.Method == _context.Request.Method).Command is { } command) return command;
        string allowed = string.Join(", ", routes.Where(route => route.Command is not null).Select(route => route.Method));
        _context.Response.Headers.Allow = allowed;
        throw new BadHttpRequestException($"expected {allowed}", StatusCodes.Status405MethodNotAllowed);
    }
}
