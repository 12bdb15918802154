using System.Security.Cryptography;
using Cluster.Server.Http;

namespace Cluster.Server.Api.Access;

/// <summary>
/// The sign-ins at this node, so that a page keeps a token and no password. A token is no cookie: a browser would send that along with the
/// requests of other pages, and to other ports of the host. Thread-safe.
/// </summary>
internal sealed class HttpSessions(TimeProvider time)
{
    public const string TokenPrefix = "session.";

    /// <summary>A further one ends the user's oldest.</summary>
    public const int PerUserMax = 64;

    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(12);

    private readonly OrderedDictionary<string, Caller> _byToken = [];

    public string Begin(Caller caller)
    {
        string token = TokenPrefix + RandomNumberGenerator.GetHexString(64, lowercase: true);
        long begun = time.GetTimestamp();
        lock (_byToken)
        {
            EndInvalid();
            var others = _byToken.Where(session => session.Value.User == caller.User).ToList();
            if (others.Count >= PerUserMax) _byToken.Remove(others[0].Key);
            _byToken[token] = caller with { IsValid = () => time.GetElapsedTime(begun) < Lifetime && caller.IsValid() };
        }

        return token;
    }

    public Caller? Find(string token)
    {
        lock (_byToken) return _byToken.TryGetValue(token, out var caller) && caller.IsValid() ? caller : null;
    }

    public void End(string token)
    {
        lock (_byToken) _byToken.Remove(token);
    }

    /// <summary>Called after each change of the users, so that switching a user on again revives no session.</summary>
    public void EndInvalid()
    {
        lock (_byToken)
            for (int i = _byToken.Count - 1; i >= 0; i--)
                if (!_byToken.GetAt(i).Value.IsValid()) _byToken.RemoveAt(i);
    }
}
