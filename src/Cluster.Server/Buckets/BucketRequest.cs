using System.Text;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using Cluster.Buckets.Writes;
using Cluster.Commands.Collections;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogs;
using Cluster.Shards.Batches;
using ClusterConnections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MongoDB.Bson;

namespace Cluster.Server.Buckets;

/// <summary>The command of a route below /api/buckets, and its arguments.</summary>
internal sealed class BucketRequest
{
    public const string List = "list";
    public const string Drop = "drop";

    private const int WaitSecondsMax = 30;

    private static readonly string[] Conditions = ["If-Match", "If-None-Match", "If-Unmodified-Since"];

    private readonly HttpContext _context;
    private readonly string _id;

    public BucketRequest(HttpContext context, string? command)
    {
        (_context, Bucket, _id) = (context, context.RouteValue("bucket"), Uri.UnescapeDataString(context.RouteValue("id")));
        if (Bucket.Length > 0 && !PageLogName.IsValid(Bucket))
            throw new BadHttpRequestException($"expected a bucket name of {PageLogName.Rule}");
        if (context.Response.Headers.Allow is [var allowed])
            throw new BadHttpRequestException($"expected {allowed}", StatusCodes.Status405MethodNotAllowed);
        Command = command ?? throw new BadHttpRequestException(
            "no such route; after the bucket's name, expected documents, "
            + string.Join(", ", [.. BucketCommands.Reads, .. BucketCommands.Writes]),
            StatusCodes.Status404NotFound);

        var unsupported = IsOneDocument && NeedsDocument(context) ? Conditions.Except(["If-Match"]) : Conditions;
        if (context.Request.Method is not ("GET" or "HEAD") && unsupported.FirstOrDefault(context.Request.Headers.ContainsKey) is { } name)
            throw new BadHttpRequestException($"{name} is not supported; use an insert, or an update with a filter and \"expect\"");

        // Clients and proxies shorten NAME/documents/.. to NAME/.
        if (Command == Drop && RawTarget(context).Split('?')[0] != $"{BucketEndpoint.Path}/{Bucket}")
            throw new BadHttpRequestException($"to delete the whole bucket, use exactly the path {BucketEndpoint.Path}/{Bucket}");
    }

    public string Bucket { get; }

    public string Command { get; }

    /// <summary>A restore names it in a transaction without commands. Any other request with it is a typed call of an old client.</summary>
    private byte? Mapping => _context.Request.Headers[MappingByte.Header] is not [var text] ? null
        : byte.TryParse(text, out byte mapping) && MappingByte.IsKnown(mapping) ? mapping
        : throw new BadHttpRequestException($"unknown {MappingByte.Header} {text}");

    public bool IsOneDocument => _id.Length > 0;

    public bool IsList => Command is "find" or "changes" && !IsOneDocument;

    /// <summary>Set by <see cref="Parse"/>.</summary>
    public bool IsLocal { get; private set; }

    /// <summary>Set by <see cref="Parse"/>.</summary>
    public TimeSpan Wait { get; private set; }

    /// <summary>Set by <see cref="Parse"/>.</summary>
    public JsonForm Form { get; private set; }

    /// <summary>Set by <see cref="ParseWrite"/>.</summary>
    public bool HasIndexDefinition { get; private set; }

    /// <summary>Set by <see cref="ParseWrite"/>.</summary>
    public bool HasReservedCollection { get; private set; }

    public static string RawTarget(HttpContext context) => context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;

    public static bool NeedsDocument(HttpContext context) => context.Request.Headers.IfMatch == "*";

    /// <summary>For a read or a vacuum.</summary>
    public BucketCommand Parse(ReadOnlyMemory<byte> body) =>
        Mapping is null ? BucketCommands.Parse(Command, ReadArguments(body)) : throw DocumentForms.TypedCall();

    public (BucketWrite Write, bool MayCreate, IEnumerable<string> Steps) ParseWrite(ReadOnlyMemory<byte> body)
    {
        var arguments = ReadArguments(body);
        var stamp = arguments.TryGetValue(RequestStamp.Parameter, out var id) ? StampOf(id, body.Span) : null;
        arguments.Remove(RequestStamp.Parameter);
        var run = Mapping is { } mapping ? Recording(mapping, arguments) : BucketCommands.ParseWrite(Command, arguments);
        string? collection = new BucketArguments(arguments).Collection();
        var write = new BucketWrite(
            NeedsDocument(_context) ? open => run(WithDocument(open, collection)) : run, stamp, _context.RequestAborted);
        var names = Command == "transaction" ? arguments["commands"].AsBsonArray.Select(step => step["command"].AsString) : [Command];
        var steps = Command == "transaction" ? arguments["commands"].AsBsonArray : [arguments];
        HasIndexDefinition = steps.Any(step => step.AsBsonDocument.Contains(IndexDefinition.Argument));
        HasReservedCollection = steps.Any(step => ReservedNames.Contains(new BucketArguments(step.AsBsonDocument).Collection() ?? ""));
        // A receipt needs a bucket.
        return (write, stamp is not null || BucketCommands.MayCreate(Command, arguments), names);
    }

    private Func<BucketTransaction, BsonDocument> Recording(byte mapping, BsonDocument arguments)
    {
        if (Command != "transaction" || arguments != new BsonDocument("commands", new BsonArray())) throw DocumentForms.TypedCall();
        return open =>
        {
            MappingByte.Record(open.Writer, mapping);
            return new("results", new BsonArray());
        };
    }

    private BucketTransaction WithDocument(BucketTransaction open, string? collection) =>
        open.Find<byte[]>(new BucketQuery(BucketQuery.ById(IdOf(_id)).Filter) { Collection = collection }) is []
        ? throw new BucketException(BucketError.UnexpectedCount, "If-Match needs a document, and none has that _id")
        : open;

    private RequestStamp StampOf(BsonValue id, ReadOnlySpan<byte> body) => Guid.TryParse($"{id}", out var uuid) && uuid.Version == 7
        ? RequestStamp.Of(uuid, BucketForwarding.UserOf(_context), $"{Command} {RawTarget(_context)}", body)
        : throw new BadHttpRequestException($"\"{RequestStamp.Parameter}\" must be a UUID of version 7");

    private BsonDocument ReadArguments(ReadOnlyMemory<byte> body)
    {
        BsonDocument arguments = (IsOneDocument, Command) switch
        {
            (_, "insert") when _context.Request.Path.Value!.EndsWith("/documents", StringComparison.Ordinal) =>
                new("documents", JsonDocuments.ReadAll(body)),
            (true, "replace") => new() { ["id"] = IdOf(_id), ["document"] = JsonInput.Parse(body), ["upsert"] = true },
            (true, "delete") when body.Span.Trim("{} \r\n"u8).Length > 0 =>
                throw new BadHttpRequestException("this route takes no body; for a condition, POST a filter to the bucket's delete"),
            (true, _) => new("filter", BucketQuery.ById(IdOf(_id)).Filter),
            _ => body.IsEmpty ? [] : JsonInput.AsDocument(JsonInput.Parse(body), "the body"),
        };
        foreach (var (name, values) in _context.Request.Query)
        {
            if (arguments.Contains(name) || values is not [{ } text]) throw new BadHttpRequestException($"\"{name}\" is given twice");
            bool isJson = text is "true" or "false" or ['{' or '[' or '"', ..] || IsInteger(text);
            arguments[name] = isJson && name != CollectionCommands.Argument ? Json(text) : text;
        }

        var options = new BucketArguments(arguments);
        Form = options.Flag("exact") ? JsonForm.Exact : JsonForm.Relaxed;
        arguments.Remove("exact");
        if (BucketCommands.Reads.Contains(Command))
        {
            IsLocal = options.Flag("local");
            arguments.Remove("local");
        }

        if (Command == "changes")
        {
            Wait = TimeSpan.FromSeconds(Math.Min(options.Number("wait") ?? 0, WaitSecondsMax));
            arguments.Remove("wait");
        }

        return arguments;
    }

    private static BsonValue IdOf(string text) =>
        ObjectId.TryParse(text, out var id) ? id : text is ['{' or '"', ..] || IsInteger(text) ? Json(text) : text;

    private static bool IsInteger(string text) => long.TryParse(text, out long number) && text == $"{number}";

    private static BsonValue Json(string text) => JsonInput.Parse(Encoding.UTF8.GetBytes(text));
}
