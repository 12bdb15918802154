using Cluster.Server.Http.Serving;

namespace Cluster.Server.Http;

/// <summary>
/// What release 0.2.0 let a caller without credentials change, although clients needed a password. Configurations rely on that.
/// Never add to it: every later route is closed to such a caller.
/// </summary>
internal static class AnonymousRoutes
{
    public const string Advice = "clients need a password, so this change needs one too: send a user's credentials, "
        + "or set cluster.http.anonymous-writes = on";

    private static readonly HashSet<string> Rows =
    [
        "POST /api/archive/snapshot", "GET /api/archive/verify", "GET /api/changes/{**slot}",
        "PUT /api/slots", "POST /api/slots/{**slot}", "PUT /api/slots/{**slot}", "DELETE /api/slots/{**slot}",
        "DELETE /api/sqlite/{database}", "POST /api/sqlite/{database}/sync",
        "DELETE /api/buckets/{bucket}", "POST /api/buckets/{bucket}/documents",
        "PUT /api/buckets/{bucket}/documents/{id}", "DELETE /api/buckets/{bucket}/documents/{id}",
        .. "insert replace update delete index drop-index transaction vacuum".Split(' ')
            .Select(verb => "POST /api/buckets/{bucket}/" + verb),
    ];

    public static bool Contain(HttpRoute? route) => route is { Methods: [var method, ..] } && Rows.Contains($"{method} {route.Pattern}");
}
