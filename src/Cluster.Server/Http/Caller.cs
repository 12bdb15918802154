using System.Text;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Cluster.Server.Http;

/// <summary>Who sends an HTTP request. Its rights follow the present rules of its user.</summary>
/// <param name="User">
/// Whose rules on commands and keys apply. An anonymous caller has what a connection to the client port has before AUTH, or null.
/// </param>
/// <param name="IsValid">Whether its credentials would still be accepted.</param>
internal sealed record Caller(User? User, Func<bool> IsValid)
{
    private const string AnonymousName = "(anonymous)";

    /// <summary>Another node. The node that a client has reached checks its rights and filters the reply.</summary>
    public static Caller Node { get; } = new(new User(UserRules.Everything("(node)")), () => true);

    /// <summary>It has shown no credentials, to a port that needs none.</summary>
    public bool IsAnonymous { get; private init; }

    /// <summary>`~* +@all` gives it no right on this port.</summary>
    public bool NeedsGrants { get; init; }

    /// <summary>It is anonymous where clients need a password, and changes only what <see cref="AnonymousRoutes"/> lists.</summary>
    public bool LacksPassword { get; init; }

    /// <summary>Its request is for one of those routes.</summary>
    public bool IsOnAnonymousRoute { get; init; }

    public string Name => IsAnonymous ? AnonymousName : Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(User!.Rules.Name));

    /// <summary>For a route that needs more than <see cref="Right.Public"/>.</summary>
    public static Caller Of(HttpContext context) => context.Features.GetRequiredFeature<Caller>();

    public static Caller Anonymous(User? user) => new(user, () => true) { IsAnonymous = true };

    public static Caller WithSecret(Func<bool> isValid) => new(User.SecretHolder, isValid);

    /// <summary>The writer of a database knows only the caller's name.</summary>
    public static string WhyOnlyReadsSql(string name) =>
        name == AnonymousName ? AnonymousRoutes.Advice : "this user may only read: it lacks the rule sqlite:NAME";

    /// <param name="name">The slot, bucket or database.</param>
    public bool Has(Right right, string name = "") => right switch
    {
        Right.Unset => false,
        Right.Probe or Right.Public or Right.SignedIn => true,
        Right.Keys => User is not null && Has(Right.View),
        not (Right.Metrics or Right.View or Right.ReadBucket or Right.ReadDatabase) when LacksPassword => IsOnAnonymousRoute,
        _ => IsAnonymous
            || (User!.Rules is var rules && ((rules.HasAllRights && !NeedsGrants) || rules.Grants.Any(grant => grant.Gives(right, name)))),
    };

    /// <summary>By the rules on keys and databases alone.</summary>
    public bool MayRead(int database, ReadOnlySpan<byte> key) => User is not null && User.Restrictions?.AllowRead(database, key) != false;
}
