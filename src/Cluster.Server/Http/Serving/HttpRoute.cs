using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Http.Serving;

/// <summary>One operation of an HTTP API. Guards decide by the row that will run, never by the text of a path.</summary>
/// <param name="Methods">None: those for which the pattern has no other row.</param>
/// <param name="Pattern">An ASP.NET Core route template.</param>
/// <param name="Needs">Only a table without guards leaves it out.</param>
internal sealed record HttpRoute(string[] Methods, string Pattern, RequestDelegate Handle, Right Needs = Right.Unset)
{
    public static readonly string[] Get = ["GET", "HEAD"], Post = ["POST"], Put = ["PUT"], Delete = ["DELETE"], Other = [];

    /// <summary>Its requests go into the audit log.</summary>
    public bool IsAudited { get; init; } = Needs == Right.Admin && !Methods.Contains("GET");

    /// <summary>Answers with 503 and a cause, while the guard cannot let a request run yet.</summary>
    public Func<HttpContext, string, Task> Postpone { get; init; } =
        (context, cause) => context.ReplyAsync(StatusCodes.Status503ServiceUnavailable, cause + "\n");

    /// <summary>Null if no row matches.</summary>
    public static HttpRoute? Of(HttpContext context) => context.GetEndpoint()?.Metadata.GetMetadata<HttpRoute>();

    /// <summary>Adds a row for the other methods of each pattern. It sets the Allow header and calls <paramref name="refuse"/>.</summary>
    public static IEnumerable<HttpRoute> Group(RequestDelegate refuse, params HttpRoute[] routes) =>
        routes.Concat(routes.GroupBy(route => route.Pattern).Select(rows => new HttpRoute(Other, rows.Key, context =>
        {
            context.Response.Headers.Allow = string.Join(", ", rows.SelectMany(row => row.Methods));
            return refuse(context);
        }, rows.All(row => row.Needs == Right.Probe) ? Right.Probe : Right.SignedIn)));
}
