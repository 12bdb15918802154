using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using Cluster.Actors.Peers.Security;
using Cluster.Platform.Checksums;
using Cluster.Server.Resources;

namespace Cluster.Server.Api.Joining;

/// <summary>
/// Lets a new node find a cluster, recognise it, and get its secrets (docs/formats/join-token.md). No node stores a token: each checks
/// the proof with the shared secret. <see cref="object.ToString"/> does not show it.
/// </summary>
internal sealed class JoinToken
{
    public const string Prefix = "cluster1-";

    private const int PinAt = sizeof(long), ProofAt = PinAt + NodeAuthority.PinBytes, AddressesAt = ProofAt + SharedSecrets.ProofBytes;

    /// <summary>Without the checksum.</summary>
    private readonly byte[] _bytes;

    private JoinToken(byte[] bytes) => _bytes = bytes;

    public DateTimeOffset ExpiresAt => DateTimeOffset.FromUnixTimeSeconds(BinaryPrimitives.ReadInt64LittleEndian(_bytes));

    /// <inheritdoc cref="NodeAuthority.Pin"/>
    public ReadOnlySpan<byte> Pin => _bytes.AsSpan(PinAt, NodeAuthority.PinBytes);

    /// <summary>HOST:PORT of some nodes' HTTP ports.</summary>
    public string[] Addresses => Encoding.UTF8.GetString(_bytes.AsSpan(AddressesAt)).Split(',');

    public string Text
    {
        get
        {
            var checksum = new byte[sizeof(uint)];
            BinaryPrimitives.WriteUInt32LittleEndian(checksum, Crc32C.Compute(_bytes));
            return Prefix + Base64Url.EncodeToString([.. _bytes, .. checksum]);
        }
    }

    private byte[] Claim => [.. "join"u8, .. _bytes.AsSpan(0, ProofAt)];

    public static JoinToken Create(SharedSecrets secrets, byte[] pin, DateTimeOffset expiresAt, IEnumerable<string> addresses)
    {
        var token = new JoinToken([.. new byte[AddressesAt], .. Encoding.UTF8.GetBytes(string.Join(',', addresses))]);
        BinaryPrimitives.WriteInt64LittleEndian(token._bytes, expiresAt.ToUnixTimeSeconds());
        pin.CopyTo(token._bytes, PinAt);
        secrets.Prove(token.Claim).CopyTo(token._bytes, ProofAt);
        return token;
    }

    /// <summary>Null if it is mistyped or cut. White space does not count, because terminals and mail break long lines.</summary>
    public static JoinToken? Parse(string text)
    {
        string joined = string.Concat(text.Where(letter => !char.IsWhiteSpace(letter)));
        if (!joined.StartsWith(Prefix, StringComparison.Ordinal) || !Base64Url.IsValid(joined.AsSpan(Prefix.Length))) return null;
        byte[] all = Base64Url.DecodeFromChars(joined.AsSpan(Prefix.Length));
        if (all.Length <= AddressesAt + sizeof(uint)) return null;
        byte[] bytes = all[..^sizeof(uint)];
        bool isWhole = BinaryPrimitives.ReadUInt32LittleEndian(all.AsSpan(bytes.Length)) == Crc32C.Compute(bytes);
        return isWhole && BinaryPrimitives.ReadUInt64LittleEndian(bytes) <= uint.MaxValue ? new(bytes) : null;
    }

    public bool IsProvenBy(SharedSecrets secrets) => secrets.Verify(Claim, _bytes.AsSpan(ProofAt, SharedSecrets.ProofBytes)) is not null;
}
