using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ClusterConnections;

namespace Cluster.Server.Http.Serving;

/// <param name="Error">For people. Its wording may change.</param>
/// <param name="Code">For programs: one of <see cref="HttpErrorCode"/>.</param>
internal sealed record ApiError(string Error, string? Code = null)
{
    public static ApiError Of(int status, string error) => new(error, HttpErrorCode.Of(status));

    /// <summary>The routes report errors as JSON. The guards and proxies report plain text.</summary>
    public static string TextOf(byte[] body)
    {
        try
        {
            return ApiJson.Read<ApiError>(body).Error;
        }
        catch (JsonException)
        {
            return Encoding.UTF8.GetString(body, 0, Math.Min(body.Length, 400)).ReplaceLineEndings("");
        }
    }
}

/// <summary>A record with an optional field that is null in some states and missing in others.</summary>
internal interface IWritesNulls
{
    bool WritesNull(string field);
}

/// <summary>
/// How the records of the HTTP API and of --json become JSON. An optional parameter is left out when it is null, and may be missing.
/// Every other one is always there. Fields are never changed, and a new one is optional, because older nodes do not send it.
/// </summary>
internal static class ApiJson
{
    public static readonly JsonSerializerOptions Compact = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { OmitOptional } },
    };

    private static readonly JsonSerializerOptions WithLines = new(Compact) { WriteIndented = true, NewLine = "\n" };

    public static string Indented(object document) => JsonSerializer.Serialize(document, WithLines);

    /// <exception cref="JsonException">It is not such a document.</exception>
    public static T Read<T>(byte[] json) => JsonSerializer.Deserialize<T>(json, Compact) ?? throw new JsonException("the response is null");

    /// <summary>For a field whose readers must accept values that are added later.</summary>
    public static string NameOf(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    private static void OmitOptional(JsonTypeInfo type)
    {
        foreach (var field in type.Properties)
        {
            if (field.AssociatedParameter?.AttributeProvider is not ParameterInfo { IsOptional: true }) continue;
            field.IsRequired = false;
            field.ShouldSerialize = (owner, value) => value is not null || (owner is IWritesNulls some && some.WritesNull(field.Name));
        }
    }
}
