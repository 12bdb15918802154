using System.Globalization;
using System.Text;
using System.Text.Json;
using ClusterConnections;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Http.Serving;

/// <summary>The parameters of a request, and replies that are sent whole.</summary>
internal static class HttpExchange
{
    public const string JsonType = "application/json; charset=utf-8";
    public const string TextType = "text/plain; charset=utf-8";

    /// <summary>Empty if the route has no such parameter.</summary>
    public static string RouteValue(this HttpContext context, string name) => context.Request.RouteValues[name] as string ?? "";

    public static string? Query(this HttpContext context, string name) => context.Request.Query[name];

    /// <summary>Used between nodes: the request is not passed on.</summary>
    public static bool IsLocalView(this HttpContext context) => context.Query("view") == "local";

    /// <summary>Reads a query parameter of digits. One that is missing or empty has the value <paramref name="missing"/>.</summary>
    public static bool TryNumber(this HttpContext context, string name, out long value, long missing = 0)
    {
        value = missing;
        return context.Query(name) is not { Length: > 0 } text || TryNumber(text, out value);
    }

    public static bool TryNumber(string text, out long value) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);

    public static Task ReplyAsync(this HttpContext context, int status, string text, string type = TextType)
    {
        bool isPlainError = status >= StatusCodes.Status400BadRequest && type == TextType;
        if (isPlainError) context.Response.Headers.TryAdd(HttpErrorCode.Header, HttpErrorCode.Of(status));
        return context.ReplyAsync(status, Encoding.UTF8.GetBytes(text), type);
    }

    public static Task ReplyJsonAsync(this HttpContext context, object document, int status = StatusCodes.Status200OK) =>
        context.ReplyAsync(status, JsonSerializer.SerializeToUtf8Bytes(document, ApiJson.Compact), JsonType);

    public static Task FailAsync(this HttpContext context, int status, string error) =>
        context.ReplyJsonAsync(ApiError.Of(status, error), status);

    public static Task ReplyAsync(this HttpContext context, int status, ReadOnlyMemory<byte> body, string type)
    {
        var response = context.Response;
        (response.StatusCode, response.ContentType, response.ContentLength) = (status, type, body.Length);
        return HttpMethods.IsHead(context.Request.Method) ? Task.CompletedTask : response.Body.WriteAsync(body).AsTask();
    }
}
