using System.Security.Cryptography;
using System.Text;

namespace Cluster.ObjectStores.Age;

/// <summary>The text before the encrypted content: the stanzas and their MAC under the file key.</summary>
internal static class AgeHeader
{
    public const string VersionLine = "age-encryption.org/v1";
    public const string StanzaStart = "-> ";
    public const string End = "---";
    public const int BodyColumns = 64;
    public const int MacBytes = 32;

    private static readonly byte[] MacInfo = Encoding.ASCII.GetBytes("header");
    private static readonly byte[] PayloadInfo = Encoding.ASCII.GetBytes("payload");

    public static byte[] Encode(IReadOnlyList<AgeStanza> stanzas, byte[] fileKey)
    {
        var text = new StringBuilder(VersionLine).Append('\n');
        foreach (var stanza in stanzas)
        {
            text.Append(StanzaStart).AppendJoin(' ', stanza.Arguments).Append('\n');
            var body = AgeBase64.Encode(stanza.Body);

            // The last line is shorter than the others, so a full one is followed by an empty one.
            for (var at = 0; at <= body.Length; at += BodyColumns)
                text.Append(body.AsSpan(at, Math.Min(BodyColumns, body.Length - at))).Append('\n');
        }

        text.Append(End);
        var mac = AgeBase64.Encode(Mac(fileKey, Encoding.ASCII.GetBytes(text.ToString())));
        return Encoding.ASCII.GetBytes(text.Append(' ').Append(mac).Append('\n').ToString());
    }

    /// <param name="text">From the first byte through the three dashes.</param>
    public static byte[] Mac(byte[] fileKey, ReadOnlySpan<byte> text)
    {
        var key = HKDF.DeriveKey(HashAlgorithmName.SHA256, fileKey, MacBytes, [], MacInfo);
        var mac = HMACSHA256.HashData(key, text);
        CryptographicOperations.ZeroMemory(key);
        return mac;
    }

    public static ChaCha20Poly1305 PayloadCipher(byte[] fileKey, byte[] nonce)
    {
        var key = HKDF.DeriveKey(HashAlgorithmName.SHA256, fileKey, X25519Wrap.KeyBytes, nonce, PayloadInfo);
        var cipher = new ChaCha20Poly1305(key);
        CryptographicOperations.ZeroMemory(key);
        return cipher;
    }
}
