using Cluster.Shards.Batches;

namespace Cluster.Server.Api.OpenApi;

/// <summary>A parameter of a request, or a field of a JSON object that has no record.</summary>
/// <param name="Type">A type of JSON Schema, or null for any value.</param>
internal sealed record ApiField(string Name, string? Type, string Description)
{
    public bool IsRequired { get; private init; }

    public string[] Choices { get; private init; } = [];

    public static ApiField Text(string name, string description, params string[] choices) =>
        new(name, "string", description) { Choices = choices };

    public static ApiField Number(string name, string description) => new(name, "integer", description);

    public static ApiField Flag(string name, string description) => new(name, "boolean", description);

    public ApiField Required() => this with { IsRequired = true };
}

/// <summary>A body. Without records and fields it is any text, or any JSON.</summary>
internal sealed record ApiBody(string MediaType)
{
    public static readonly ApiBody PlainText = new("text/plain"), Json = new("application/json"), Lines = new("application/x-ndjson");

    /// <summary>The body is one of them.</summary>
    public Type[] Records { get; init; } = [];

    public ApiField[] Fields { get; init; } = [];

    public static ApiBody Of<T>() => Json with { Records = [typeof(T)] };

    public static ApiBody Of(params ApiField[] fields) => Json with { Fields = fields };
}

/// <summary>What the OpenAPI document says about a row of the route table.</summary>
/// <param name="Id">Generated clients name their methods by it, so it never changes.</param>
internal sealed record ApiOperation(string Id, string Summary, ApiBody Reply, params ApiField[] Query)
{
    public ApiBody? Request { get; init; }

    /// <summary>The reply may also have status 201.</summary>
    public bool MayCreate { get; init; }

    /// <summary>The reply with status 409, if that is not the usual error.</summary>
    public ApiBody? Conflict { get; init; }
}
