using System.Text.Encodings.Web;
using System.Text.Json;
using Cluster.Server.Http.Serving;

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>JSON with the names and escapes of Go's encoder.</summary>
internal static class GoJson
{
    /// <summary>Like Go, it reads a missing field as its default.</summary>
    public static readonly JsonSerializerOptions Options = new(ApiJson.Compact)
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        PropertyNameCaseInsensitive = true,
        RespectRequiredConstructorParameters = false,
        AllowDuplicateProperties = false,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private static readonly JsonSerializerOptions Indented = new(Options) { WriteIndented = true };

    public static string Format(object document, bool indented = false) => JsonSerializer.Serialize(document, indented ? Indented : Options)
        .Replace("<", @"\u003c").Replace(">", @"\u003e").Replace("&", @"\u0026");
}
