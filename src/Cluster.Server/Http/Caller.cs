using Cluster.Commands.Access;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Cluster.Server.Http;

/// <summary>Who sends an HTTP request. Its rights follow the present rules of its user.</summary>
/// <param name="User">Whose rules on commands and keys apply. For an anonymous caller that is `default`.</param>
/// <param name="IsValid">Whether its credentials would still be accepted.</param>
internal sealed record Caller(User User, Func<bool> IsValid)
{
    private const string AnonymousName = "(anonymous)";

    /// <summary>Another node. The node that a client has reached checks its rights and filters the reply.</summary>
    public static Caller Node { get; } = new(new User(UserRules.Everything("(node)")), () => true);

    /// <summary>It has shown no credentials, to a port that needs none.</summary>
    public bool IsAnonymous { get; private init; }

    /// <summary>`~* +@all` gives it no right on this port.</summary>
    public bool NeedsGrants { get; init; }

    /// <summary>The password or secret that it has shown. A verb that runs for it signs in with that.</summary>
    public byte[]? Password { get; init; }

    public string Name => IsAnonymous ? AnonymousName : AclText.ToUnicode(User.Rules.Name);

    private bool HasEveryRight => User.Rules.HasAllRights && !NeedsGrants;

    /// <summary>For a route that needs more than <see cref="Right.Public"/>.</summary>
    public static Caller Of(HttpContext context) => context.Features.GetRequiredFeature<Caller>();

    public static Caller Anonymous(User user, Func<bool> isValid) => new(user, isValid) { IsAnonymous = true };

    public static Caller WithSecret(byte[] secret, Func<bool> isValid) => new(User.SecretHolder, isValid) { Password = secret };

    /// <param name="name">The slot, bucket or database.</param>
    public bool Has(Right right, string name = "") => right switch
    {
        Right.Unset => false,
        Right.Probe or Right.Public or Right.SignedIn => true,
        Right.Keys => Has(Right.View),
        _ => HasEveryRight || User.Rules.Grants.Any(grant => grant.Gives(right, name)),
    };

    /// <summary>Whether it has that right for any bucket or database.</summary>
    public bool HasForSome(Right right) => HasEveryRight || User.Rules.Grants.Any(grant => grant.Includes(right));

    /// <summary>By the rules on keys and databases alone.</summary>
    public bool MayRead(int database, ReadOnlySpan<byte> key) => User.Restrictions?.AllowRead(database, key) != false;
}
