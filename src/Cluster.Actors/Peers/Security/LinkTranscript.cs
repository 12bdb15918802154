using System.Buffers.Binary;
using System.Security.Cryptography;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Actors.Peers.Security;

/// <summary>
/// The handshake values that both ends must agree on, in a fixed order. Each end proves a shared secret with an HMAC over them:
/// 1. The asker sends Hello with its nonce.
/// 2. The answerer sends HelloChallenge with its nonce.
/// 3. The asker sends HelloProof: HMAC(secret, "asker" + transcript).
/// 4. The answerer sends HelloAccepted: HMAC(the same secret, "answerer" + transcript).
/// The asker proves first, so merely connecting yields nothing to guess secrets against. The nonces prevent replay. The roles and node ids
/// prevent reflection and relaying.
/// </summary>
internal sealed record LinkTranscript(
    int Version, ClusterLineage Lineage, Guid Asker, long AskerProcess, Guid AskerNonce, Guid Answerer, long AnswererProcess,
    Guid AnswererNonce)
{
    private const int Bytes = 1 + 4 + 16 + 8 + 16 + 2 * (16 + 8 + 16);

    /// <summary>Domain separation: the first byte of each HMAC input, so that an HMAC is valid for one purpose only.</summary>
    public enum Purpose : byte
    {
        AskerProof = 1,
        AnswererProof = 2,
        AskerFrames = 3,
        AnswererFrames = 4,
        Session = 5,
        ControlMessage = 6,
    }

    /// <summary>Cryptographically random.</summary>
    public static Guid NewNonce() => new(RandomNumberGenerator.GetBytes(16));

    public byte[] For(Purpose purpose)
    {
        var bytes = new byte[Bytes];
        var to = bytes.AsSpan();
        to[0] = (byte)purpose;
        BinaryPrimitives.WriteInt32LittleEndian(to[1..], Version);
        to = Put(to[5..], Lineage.ClusterId);
        to = Put(to, Lineage.Generation);
        to = Put(to, Lineage.Recovery);
        to = Put(to, Asker);
        to = Put(to, AskerProcess);
        to = Put(to, AskerNonce);
        to = Put(to, Answerer);
        to = Put(to, AnswererProcess);
        Put(to, AnswererNonce);
        return bytes;
    }

    private static Span<byte> Put(Span<byte> to, Guid value)
    {
        value.TryWriteBytes(to, bigEndian: true, out _);
        return to[16..];
    }

    private static Span<byte> Put(Span<byte> to, long value)
    {
        BinaryPrimitives.WriteInt64LittleEndian(to, value);
        return to[8..];
    }
}
