using System.Buffers.Binary;

namespace Cluster.Storage.Sessions;

/// <summary>
/// A session id contains its creation time (R11): bytes 0–7 are big-endian µs of the hybrid clock, and bytes 8–15 are random. A shard can
/// thus determine whether an unknown session may have been evicted.
/// </summary>
internal static class SessionId
{
    public static Guid Create(long birth, ulong random)
    {
        Invariant.Check(birth > 0, "a session is created after 1970");
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteInt64BigEndian(bytes, birth);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], random);
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>The creation time, in µs of the hybrid clock.</summary>
    public static long BirthOf(Guid id)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        return BinaryPrimitives.ReadInt64BigEndian(bytes);
    }
}
