using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Routing.Patterns;

namespace Cluster.Server.Api.OpenApi;

/// <summary>Makes an OpenAPI 3.1 document. Paths, methods and rights come from the route table, and schemas from the records.</summary>
internal sealed class OpenApiDocument
{
    private const string Schemas = "#/components/schemas/";

    private readonly JsonObject _schemas = [];

    public static JsonObject Of(IEnumerable<HttpRoute> routes)
    {
        var (document, paths) = (new OpenApiDocument(), new JsonObject());
        foreach (var route in routes.Where(IsOperation))
        {
            string path = route.Pattern.Replace("**", "");
            foreach (string method in route.Methods.Where(method => method != "HEAD"))
                (paths[path] ??= new JsonObject())[method.ToLowerInvariant()] = document.Write(route, ApiOperations.Describe(method, path));
        }

        return new()
        {
            ["openapi"] = "3.1.0",
            ["info"] = new JsonObject { ["title"] = "Cluster", ["version"] = Release.Version },
            ["security"] = JsonNode.Parse("""[{"user": []}, {"token": []}]"""),
            ["paths"] = paths,
            ["components"] = new JsonObject
            {
                ["schemas"] = document._schemas,
                ["securitySchemes"] = JsonNode.Parse("""
                    {"user": {"type": "http", "scheme": "basic", "description": "An ACL user."},
                     "token": {"type": "http", "scheme": "bearer", "description": "A session's token, or the shared secret."}}
                    """),
            },
        };
    }

    /// <summary>The other rows serve the console's files or other nodes, or only refuse.</summary>
    private static bool IsOperation(HttpRoute route) =>
        route.Pattern.Split('/') is not ([_, "" or "console" or "link", ..] or [_, "health"] or [.., "{**unknown}"]);

    private JsonObject Write(HttpRoute route, ApiOperation operation)
    {
        string success = operation.Reply.MediaType == ApiBody.Lines.MediaType ? "One object a line." : "Success.";
        var responses = new JsonObject { ["200"] = Body(success, operation.Reply) };
        if (operation.MayCreate) responses["201"] = Body("Created.", operation.Reply);
        if (operation.Conflict is { } conflict) responses["409"] = Body("A part was refused.", conflict);
        responses["default"] = Body("The cause of a refusal or failure.", ApiBody.Of<ApiError>(), ApiBody.PlainText);

        var inPath = RoutePatternFactory.Parse(route.Pattern).Parameters
            .Select(part => Parameter(ApiOperations.PathParameters.Single(field => field.Name == part.Name).Required(), "path"));
        var json = new JsonObject
        {
            ["operationId"] = operation.Id,
            ["summary"] = operation.Summary,
            ["tags"] = new JsonArray(route.Pattern.Split('/', '.').First(segment => segment is not ("" or "api"))),
            ["parameters"] = new JsonArray([.. inPath, .. operation.Query.Select(field => Parameter(field, "query"))]),
            ["responses"] = responses,
        };
        if (operation.Request is { } request) (json["requestBody"] = Body("The arguments.", request))["required"] = true;
        if (route.Needs is Right.Probe or Right.Public) json["security"] = new JsonArray();
        else json["description"] = $"Needs the right `{ApiJson.NameOf(route.Needs)}`.";
        return json;
    }

    private static JsonObject Parameter(ApiField field, string place)
    {
        var json = new JsonObject { ["name"] = field.Name, ["in"] = place, ["required"] = field.IsRequired };
        json["description"] = field.Description;
        if (field.Type == "object") json["content"] = new JsonObject { [ApiBody.Json.MediaType] = Media(SchemaOf(field)) };
        else json["schema"] = SchemaOf(field);
        return json;
    }

    private JsonObject Body(string description, params ApiBody[] forms) => new()
    {
        ["description"] = description,
        ["content"] = new JsonObject(forms.ToDictionary(form => form.MediaType, JsonNode? (form) => Media(SchemaOf(form)))),
    };

    private static JsonObject Media(JsonObject schema) => new() { ["schema"] = schema };

    private JsonObject SchemaOf(ApiBody body) => body switch
    {
        { Records: [var only] } => SchemaOf(only),
        { Records: not [] } => new() { ["oneOf"] = new JsonArray([.. body.Records.Select(SchemaOf)]) },
        { Fields: not [] } => new()
        {
            ["type"] = "object",
            ["properties"] = new JsonObject(body.Fields.ToDictionary(field => field.Name, JsonNode? (field) => SchemaOf(field))),
            ["required"] = new JsonArray([.. body.Fields.Where(field => field.IsRequired).Select(field => field.Name)]),
        },
        _ => body == ApiBody.PlainText ? new() { ["type"] = "string" } : [],
    };

    private static JsonObject SchemaOf(ApiField field)
    {
        var schema = new JsonObject { ["description"] = field.Description };
        if (field.Type is not null) schema["type"] = field.Type;
        if (field.Type == "integer") schema["format"] = "int64";
        if (field.Type == "array") schema["items"] = new JsonObject();
        if (field.Choices is not []) schema["enum"] = new JsonArray([.. field.Choices]);
        return schema;
    }

    private JsonObject SchemaOf(Type record)
    {
        _schemas[record.Name] ??=
            ApiJson.Compact.GetJsonSchemaAsNode(record, new() { TreatNullObliviousAsNonNullable = true, TransformSchemaNode = Adjust });
        return new() { ["$ref"] = Schemas + record.Name };

        // The exporter takes each record for a document of its own, and does not know which fields ApiJson leaves out.
        JsonNode Adjust(JsonSchemaExporterContext context, JsonNode node)
        {
            if (node is not JsonObject schema) return node;
            if ((string?)schema["$ref"] is ['#', .. var inner]) schema["$ref"] = Schemas + record.Name + inner;
            if (context.TypeInfo.Type == typeof(long) || context.TypeInfo.Type == typeof(long?)) schema["format"] = "int64";
            if (schema.ContainsKey("required"))
                schema["required"] = new JsonArray([.. context.TypeInfo.Properties.Where(one => one.IsRequired).Select(one => one.Name)]);
            return schema;
        }
    }
}
