using System.Text;
using System.Text.Json;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Access;

/// <param name="User">Without one, the password is that of `default`, or the shared secret.</param>
internal sealed record SignInRequest(string Password, string? User = null);

/// <param name="User">Null for an anonymous caller.</param>
/// <param name="Rights">Some of `metrics`, `view`, `keys` and `admin`.</param>
/// <param name="Token">After a sign-in: the bearer token.</param>
/// <param name="ReadsOnlySomeKeys">Present if its rules hide keys or databases from it, which feeds then leave out.</param>
/// <param name="NamedRights">Those of `read-bucket`, `write-bucket`, `read-database` and `write-database` that hold for any name.</param>
/// <param name="Databases">How many the cluster has.</param>
internal sealed record SessionDocument(
    string? User, string[] Rights, string? Token = null, bool? ReadsOnlySomeKeys = null, string[]? NamedRights = null,
    int? Databases = null);

/// <summary>/api/session: who the caller is, signing in and signing out.</summary>
internal static class SessionEndpoint
{
    private static readonly Right[] Listed = [Right.Metrics, Right.View, Right.Keys, Right.Admin];
    private static readonly Right[] Named = [Right.ReadBucket, Right.WriteBucket, Right.ReadDatabase, Right.WriteDatabase];

    public static Task GetAsync(HttpContext context, int databases) => context.ReplyJsonAsync(DocumentOf(Caller.Of(context), databases));

    public static async Task SignInAsync(HttpContext context, AuditLog audit, int databases)
    {
        var credentials = context.Features.GetRequiredFeature<Credentials>();
        var body = new byte[RespLimits.UnknownCommandBytesMax];
        int length = await context.Request.Body.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false).ConfigureAwait(false);
        SignInRequest request;
        try
        {
            request = ApiJson.Read<SignInRequest>(body[..length]);
        }
        catch (JsonException)
        {
            await context.FailAsync(Status400BadRequest, $"expected JSON with user and password, in at most {body.Length} bytes")
                .ConfigureAwait(false);
            return;
        }

        bool isBehind = credentials.AreUsersBehind; // Read first: the users are then at least as new.
        if (credentials.Check(context, Encoding.UTF8.GetBytes(request.User ?? ""), Encoding.UTF8.GetBytes(request.Password)) is { } caller)
        {
            audit.Request(caller.Name, Credentials.AddressOf(context), "sign-in", Status200OK);
            var session = DocumentOf(caller, databases) with { Token = credentials.Sessions.Begin(caller) };
            await context.ReplyJsonAsync(session).ConfigureAwait(false);
        }
        else if (isBehind) await context.FailAsync(Status503ServiceUnavailable, AccessControl.BehindText).ConfigureAwait(false);
        else await context.FailAsync(Status401Unauthorized, "wrong user or password, or the user is off or nopass").ConfigureAwait(false);
    }

    public static Task SignOutAsync(HttpContext context)
    {
        if (Credentials.Shown(context, "Bearer") is { } token) context.Features.GetRequiredFeature<Credentials>().Sessions.End(token);
        return context.ReplyJsonAsync(new SessionDocument(null, []));
    }

    private static SessionDocument DocumentOf(Caller caller, int databases)
    {
        string[] rights = [.. Listed.Where(right => caller.Has(right)).Select(right => ApiJson.NameOf(right))];
        bool readsAll = caller.User.Restrictions is not { } rules || Enumerable.Range(0, databases).All(rules.AllowReadOfAll);
        string[] named = [.. Named.Where(caller.HasForSome).Select(right => ApiJson.NameOf(right))];
        return new(
            caller.IsAnonymous ? null : caller.Name, rights, ReadsOnlySomeKeys: readsAll ? null : true,
            NamedRights: named is [] ? null : named, Databases: databases);
    }
}
