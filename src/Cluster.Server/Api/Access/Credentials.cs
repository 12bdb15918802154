using System.Net;
using System.Text;
using Cluster.Actors.Peers.Security;
using Cluster.Server.Http;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Access;

/// <summary>Finds the caller that a password, the shared secret or a session stands for. It asks no other node.</summary>
/// <param name="clientAt">Describes a caller to the ACL log, as a connection that has not signed in.</param>
internal sealed class Credentials(
    SharedSecrets secrets, AccessControl access, Func<EndPoint?, string> clientAt, bool usersNeedGrants)
{
    public HttpSessions Sessions { get; } = new(TimeProvider.System);

    /// <inheritdoc cref="AccessControl.IsBehind"/>
    public bool AreUsersBehind => access.IsBehind;

    /// <summary>The request has a password, and not only a token.</summary>
    public static bool ShowsPassword(HttpContext context) =>
        BasicPair(context) is not null || Shown(context, "Bearer")?.Contains(':', StringComparison.Ordinal) == true;

    /// <summary>What follows that scheme in the Authorization header, or null.</summary>
    public static string? Shown(HttpContext context, string scheme) =>
        // Split by hand: a secret may contain commas and quotes, which the header's grammar forbids.
        context.Request.Headers.Authorization.ToString().Split(' ', 2, StringSplitOptions.TrimEntries) is [var named, [_, ..] shown]
        && named.Equals(scheme, StringComparison.OrdinalIgnoreCase) ? shown : null;

    public static IPEndPoint? AddressOf(HttpContext context) =>
        context.Connection.RemoteIpAddress is { } address ? new(address, context.Connection.RemotePort) : null;

    /// <summary>Null if the request has no credentials, or wrong ones.</summary>
    public Caller? Check(HttpContext context)
    {
        if (Shown(context, "Bearer") is { } token)
        {
            // libSQL's clients have only a token, so it may also be USER:PASSWORD.
            byte[] bytes = Encoding.UTF8.GetBytes(token);
            return Sessions.Find(token) ?? OfSecret(bytes) ?? OfToken(context, bytes);
        }

        return BasicPair(context) is var (name, password) ? Check(context, name, password) : null;
    }

    /// <summary>The secret goes with any name. A `nopass` user never passes, or the unconfigured `default` would open the port.</summary>
    public Caller? Check(HttpContext context, byte[] name, byte[] password)
    {
        if (OfSecret(password) is { } holder) return holder;
        var named = name is [] ? "default"u8 : name;
        var (user, hash) = (access.Find(named), UserRules.HashOf(password));
        bool IsValid() => user?.Rules is { NeedsNoPassword: false } rules && rules.Admits(hash);
        if (IsValid()) return new Caller(user!, IsValid) { NeedsGrants = usersNeedGrants, Password = password };
        access.Log.Add("auth", "http", "AUTH"u8, named, clientAt(AddressOf(context)));
        return null;
    }

    private static (byte[] Name, byte[] Password)? BasicPair(HttpContext context)
    {
        if (Shown(context, "Basic") is not { } encoded) return null;
        var pair = new byte[encoded.Length];
        return Convert.TryFromBase64String(encoded, pair, out int length) && pair.AsSpan(0, length).IndexOf((byte)':') is >= 0 and var colon
            ? (pair[..colon], pair[(colon + 1)..length])
            : null;
    }

    /// <summary>Only with the name of a user. The start of an outdated secret must not appear in the ACL log.</summary>
    private Caller? OfToken(HttpContext context, byte[] token) =>
        token.AsSpan().IndexOf((byte)':') is >= 0 and var colon && (colon == 0 || access.Find(token.AsSpan(0, colon)) is not null)
            ? Check(context, token[..colon], token[(colon + 1)..])
            : null;

    private Caller? OfSecret(byte[] shown) =>
        secrets.AreNeeded && secrets.Contain(shown) ? Caller.WithSecret(shown, () => secrets.Contain(shown)) : null;
}
