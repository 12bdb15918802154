using Cluster.Server.Users;

namespace Cluster.Server.Redis.Access;

/// <summary>Keeps the sign-in of a connection in line with the node's users.</summary>
internal static class SignIns
{
    /// <summary>Gives a connection the state of a new one.</summary>
    public static void SignOut(this AccessControl access, ClientSession session)
    {
        session.User = access.Default;
        session.PasswordHash = "";
        session.AccessGeneration = access.Generation;
        session.IsKnown = access.Default.Rules.IsOpen;
    }

    /// <summary>The session of an HTTP request has sent no AUTH, and ends with that request.</summary>
    public static bool HasLostSecret(this AccessControl access, ClientSession session) =>
        session.User == User.SecretHolder && session.PasswordHash.Length > 0
        && access.Secret?.Hashes.Contains(session.PasswordHash) != true;

    /// <summary>Called by a connection before each round. Returns false while <see cref="AccessControl.IsBehind"/>.</summary>
    public static bool ReviewSignIn(this AccessControl access, ClientSession session)
    {
        bool isCurrent = !access.IsBehind; // Read first: the generation rises before it ends.
        int generation = access.Generation;
        if (session.AccessGeneration != generation && !session.User.Rules.Admits(session.PasswordHash)) session.IsKnown = false;
        session.AccessGeneration = generation;
        return isCurrent;
    }
}
