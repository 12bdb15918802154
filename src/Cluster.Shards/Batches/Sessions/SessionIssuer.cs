using System.Security.Cryptography;
using Cluster.Storage.Sessions;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>Issues and reads the ids of named sessions for the client protocol, which knows no clock of the storage.</summary>
internal sealed class SessionIssuer(HybridClock clock)
{
    /// <summary>On a clock of its own, for a server without a cluster.</summary>
    public SessionIssuer()
        : this(new HybridClock(TimeProvider.System))
    {
    }

    /// <param name="isPerUser">Other users get nothing from the id.</param>
    public string NewId(bool isPerUser) => NamedWrite.NewId(clock, isPerUser);

    /// <summary>Returns the session that the id names for that user.</summary>
    public bool TryReadId(ReadOnlySpan<byte> text, string user, out Guid session)
    {
        if (!NamedWrite.TryReadId(text, clock, out session)) return false;
        session = SessionId.Of(session, user);
        return true;
    }

    /// <summary>An id gives access to its session's replies, so it must not be predictable.</summary>
    /// <param name="random">For a simulation.</param>
    internal static Guid Create(HybridClock clock, Random? random = null, bool isPerUser = false) => SessionId.Create(
        clock.NextBirth(),
        random is null
            ? BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)))
            : unchecked((ulong)random.NextInt64(long.MinValue, long.MaxValue)),
        isPerUser);
}
