using System.Text.Json.Nodes;

namespace Cluster.Node.Tests.Support.Reference;

internal static class RoutesPage
{
    public static ReferencePage Write(JsonNode openApi)
    {
        var page = new ReferencePage("HTTP routes", """
            Every node serves these on its HTTP port. `GET /api/openapi.json` also has the parameters' meanings and the schemas, in
            OpenAPI 3.1. [Security](../operations/security.md#rights-on-http) lists the rules that give the rights.

            Test an error by its code, because its message may change. The code is the field `code` of a reply in JSON, and the header
            `Cluster-Error` of one in plain text. It is `invalid`, `denied`, `tls-required`, `not-found`, `conflict` or `unavailable`.
            SQL, documents and feeds have their own codes. A change of a slot lists each shard's error, whose first word is its code.
            """);
        var operations = from path in openApi["paths"]!.AsObject()
                         from method in path.Value!.AsObject()
                         select (Request: $"{method.Key.ToUpperInvariant()} {path.Key}", Details: method.Value!);
        foreach (var tag in operations.GroupBy(operation => (string)operation.Details["tags"]![0]!))
        {
            page.Heading(tag.Key);
            foreach (var (request, details) in tag)
                page.Item(request, $"{details["summary"]}. {QueryOf(details)} {details["description"]}");
        }

        return page;
    }

    private static string QueryOf(JsonNode operation)
    {
        string[] names =
            [.. operation["parameters"]!.AsArray().Where(one => (string?)one!["in"] == "query").Select(one => $"`{one!["name"]}`")];
        return names is [] ? "" : $"Takes {string.Join(", ", names)}.";
    }
}
