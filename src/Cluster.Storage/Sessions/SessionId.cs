using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Cluster.Storage.Sessions;

/// <summary>
/// A session id contains its creation time (R11): bytes 0–7 are big-endian µs of the hybrid clock, and bytes 8–15 are random. A shard can
/// thus determine whether an unknown session may have been evicted. Bit 62 of those µs is a mark: the id names one session for each user.
/// </summary>
internal static class SessionId
{
    private const long PerUserMark = 1L << 62;

    /// <param name="isPerUser">Needs <see cref="Levels.Feature.UserSessions"/>.</param>
    public static Guid Create(long birth, ulong random, bool isPerUser = false)
    {
        Invariant.Check(birth > 0, "a session is created after 1970");
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteInt64BigEndian(bytes, isPerUser ? birth | PerUserMark : birth);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], random);
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>The creation time, in µs of the hybrid clock.</summary>
    public static long BirthOf(Guid id) => HeadOf(id) & ~PerUserMark;

    /// <summary>
    /// The id under which shards know that user's session. It has the mark too, so a client that sends it names yet another session.
    /// </summary>
    public static Guid Of(Guid id, string user)
    {
        if ((HeadOf(id) & PerUserMark) == 0) return id;
        byte[] digest = SHA256.HashData([.. id.ToByteArray(bigEndian: true), .. Encoding.UTF8.GetBytes(user)]);
        return Create(BirthOf(id), BinaryPrimitives.ReadUInt64BigEndian(digest), isPerUser: true);
    }

    private static long HeadOf(Guid id)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        return BinaryPrimitives.ReadInt64BigEndian(bytes);
    }
}
