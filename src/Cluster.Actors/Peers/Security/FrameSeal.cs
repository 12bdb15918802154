using System.Buffers.Binary;
using System.Security.Cryptography;
using Purpose = Cluster.Actors.Peers.Security.LinkTranscript.Purpose;

namespace Cluster.Actors.Peers.Security;

/// <summary>
/// Authenticates the frames of an established link, because remoting trusts any claimed sender. Each frame ends with an AES-GCM tag, under
/// a per-direction key derived from the handshake. Encryption is left to TLS. Owned by the link's actor.
/// Invariants: a key seals each number once. A frame whose number is not above the last accepted one is a replay and is rejected.
/// </summary>
internal sealed class FrameSeal : IDisposable
{
    /// <summary>i64 session, i64 number and a 16-byte tag, after the items.</summary>
    public const int TrailerBytes = 8 + 8 + TagBytes;

    private const int TagBytes = 16;
    private const int NonceBytes = 12;

    private readonly AesGcm _out;
    private readonly AesGcm _in;
    private readonly long _session;
    private long _sealed;
    private long _opened;

    /// <param name="secret">The secret that authenticated the handshake.</param>
    public FrameSeal(byte[] secret, LinkTranscript transcript, bool isAsker)
    {
        Secret = secret;
        _session = BinaryPrimitives.ReadInt64LittleEndian(HMACSHA256.HashData(secret, transcript.For(Purpose.Session)));
        _out = new AesGcm(HMACSHA256.HashData(secret, transcript.For(isAsker ? Purpose.AskerFrames : Purpose.AnswererFrames)), TagBytes);
        _in = new AesGcm(HMACSHA256.HashData(secret, transcript.For(isAsker ? Purpose.AnswererFrames : Purpose.AskerFrames)), TagBytes);
    }

    public byte[] Secret { get; }

    public static long SessionOf(ReadOnlySpan<byte> frame) =>
        frame.Length > TrailerBytes ? BinaryPrimitives.ReadInt64LittleEndian(frame[^TrailerBytes..]) : 0;

    public bool IsOf(long session) => _session == session;

    /// <summary>Fills the last <see cref="TrailerBytes"/>.</summary>
    public void Seal(Span<byte> frame)
    {
        var trailer = frame[^TrailerBytes..];
        BinaryPrimitives.WriteInt64LittleEndian(trailer, _session);
        BinaryPrimitives.WriteInt64LittleEndian(trailer[8..], ++_sealed);
        Span<byte> nonce = stackalloc byte[NonceBytes];
        nonce.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(nonce, _sealed);
        _out.Encrypt(nonce, default, default, trailer[16..], frame[..^TagBytes]);
    }

    /// <summary>Whether the frame is authentic and not a replay.</summary>
    public bool TryOpen(ReadOnlySpan<byte> frame)
    {
        var trailer = frame[^TrailerBytes..];
        long number = BinaryPrimitives.ReadInt64LittleEndian(trailer[8..]);
        if (number <= _opened) return false;
        Span<byte> nonce = stackalloc byte[NonceBytes];
        nonce.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(nonce, number);
        try
        {
            _in.Decrypt(nonce, default, trailer[16..], default, frame[..^TagBytes]);
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }

        _opened = number;
        return true;
    }

    public void Dispose()
    {
        _out.Dispose();
        _in.Dispose();
    }
}
