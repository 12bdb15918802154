using System.Net;
using Cluster.Actors.Peers.Requests;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Access;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using ClusterConnections;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Access;

/// <summary>Lets a request run only while its caller has the right that its route names.</summary>
internal sealed class HttpGuard
{
    private const string CredentialsRequired = "a user's password or the cluster's shared secret is required: use curl -u USER, "
        + "or -H \"Authorization: Bearer $SECRET\". The command line reads CLUSTER_USER and CLUSTER_PASSWORD, or CLUSTER_SECRET";

    private readonly ClusterSettings _settings;
    private readonly AccessControl _access;
    private readonly AuditLog _audit;
    private readonly Credentials _credentials;
    private readonly BrowserGuard _browsers;

    /// <summary>Each running request, and whether it may go on.</summary>
    private readonly Dictionary<HttpContext, Func<bool>> _running = [];

    public HttpGuard(ClusterSettings settings, AccessControl access, AuditLog audit, Func<EndPoint?, string> clientAt)
    {
        (_settings, _access, _audit) = (settings, access, audit);
        _credentials = new Credentials(settings.Secret, access, clientAt, HttpExposure.UsersNeedGrants(settings));
        _browsers = new BrowserGuard(settings);
        access.Changed += EndRevoked;
    }

    private bool NeedsCredentials => HttpExposure.NeedsCredentials(_settings, _access);

    public Task CheckAsync(HttpContext context, RequestDelegate next)
    {
        // Without a row, routing answers 404.
        var right = HttpRoute.Of(context)?.Needs ?? Right.SignedIn;
        if (right == Right.Probe) return next(context);
        if (right == Right.Unset) return context.ReplyAsync(Status403Forbidden, "this route names no right, so nobody may use it\n");
        context.Features.Set(_credentials);
        if (context.Features.Get<RequestStream>() is not null)
        {
            context.Features.Set(Caller.Node); // The link has checked the secret.
            return next(context);
        }

        if (_settings.HttpRequireTls && !context.Request.IsHttps)
        {
            context.Response.Headers[HttpErrorCode.Header] = HttpErrorCode.TlsRequired;
            return context.ReplyAsync(Status403Forbidden, FixedWording.PlainHttpRefused + "\n");
        }

        bool isBehind = _access.IsBehind; // Read first: the users are then at least as new.
        var caller = right == Right.Public ? null : Identify(context);
        if (right != Right.Public && caller is null)
        {
            // Clients give up at a 401, and the cluster may well know this user.
            return isBehind && Credentials.ShowsPassword(context) && HttpRoute.Of(context) is { } route
                ? route.Postpone(context, AccessControl.BehindText)
                : ChallengeAsync(context);
        }

        if (_browsers.Refusal(context.Request, needsCredentials: NeedsCredentials || caller is { IsAnonymous: false }) is { } reason)
            return context.ReplyAsync(Status403Forbidden, reason);
        if (caller is null) return next(context);
        if (isBehind && right is not (Right.SignedIn or Right.Metrics or Right.View))
            return HttpRoute.Of(context)!.Postpone(context, AccessControl.BehindText);
        context.Features.Set(caller);
        return RunAsync(context, next, caller, right);
    }

    /// <summary>A port that needs no credentials ignores wrong ones, because they may be meant for a proxy in front of it.</summary>
    private Caller? Identify(HttpContext context)
    {
        if (_credentials.Check(context) is { } caller) return caller;
        bool hadSession = Credentials.Shown(context, "Bearer")?.StartsWith(HttpSessions.TokenPrefix, StringComparison.Ordinal) == true;
        return NeedsCredentials || hadSession ? null : Caller.Anonymous(_access.Default, () => !NeedsCredentials);
    }

    private async Task RunAsync(HttpContext context, RequestDelegate next, Caller caller, Right right)
    {
        var request = context.Request;
        string name = right switch
        {
            Right.Feed => context.RouteValue("slot"),
            Right.ReadBucket or Right.WriteBucket => context.RouteValue("bucket"),
            Right.ReadDatabase or Right.WriteDatabase => context.RouteValue("database"),
            _ => "",
        };
        // Registered before the check, so that no change of the user falls between the two.
        lock (_running) _running[context] = IsAllowed;
        int status = Status500InternalServerError;
        try
        {
            await (IsAllowed() ? next(context) : DenyAsync(context, caller, right, name)).ConfigureAwait(false);
            status = context.Response.StatusCode;
        }
        finally
        {
            lock (_running) _running.Remove(context);
            if (HttpRoute.Of(context) is { IsAudited: true })
            {
                string action = $"{request.Method} {request.Path}{request.QueryString}";
                _audit.Request(caller.Name, Credentials.AddressOf(context), action, status);
            }
        }

        bool IsAllowed() => caller.IsValid() && caller.Has(right, name);
    }

    private void EndRevoked()
    {
        _credentials.Sessions.EndInvalid();
        lock (_running)
            foreach (var (context, _) in _running.Where(request => !request.Value()).ToList()) context.Abort();
    }

    private static Task DenyAsync(HttpContext context, Caller caller, Right right, string name)
    {
        if (caller.IsAnonymous) return ChallengeAsync(context);
        var missing = new HttpGrant(right == Right.Keys ? Right.View : right, name);
        string advice = caller is { NeedsGrants: true, User.Rules.HasAllRights: true }
            ? ". Add it, or set cluster.http.require-credentials = auto, which gives users with ~* +@all every right on HTTP"
            : "";
        // Only the statements in its body show whether a request of SQL writes.
        string toWrite = right == Right.ReadDatabase ? $" to read, or {new HttpGrant(Right.WriteDatabase, name)} to read and write" : "";
        return context.ReplyAsync(Status403Forbidden, $"the user {caller.Name} lacks the ACL rule {missing}{toWrite}{advice}\n");
    }

    private static Task ChallengeAsync(HttpContext context)
    {
        // Basic makes a browser open its own dialog over the page's form.
        bool isFromScript = context.Request.Headers.XRequestedWith.Count > 0;
        context.Response.Headers.WWWAuthenticate = isFromScript ? ["Bearer"] : new[] { "Bearer", "Basic realm=\"cluster\"" };
        return context.ReplyAsync(Status401Unauthorized, CredentialsRequired + "\n");
    }
}
