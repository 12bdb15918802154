using System.Security.Cryptography;
using System.Text;

namespace Cluster.Buckets.Writes;

/// <summary>What all attempts of one write have in common.</summary>
/// <param name="Name">The request's id, which begins with its time, and a hash of its user.</param>
/// <param name="Digest">A hash of what it asks for.</param>
internal sealed record RequestStamp(byte[] Name, byte[] Digest)
{
    public const string Parameter = "requestId";
    public const int DigestSize = 8;

    private const int UserHashSize = 16;

    public ReadOnlySpan<byte> Id => Name.AsSpan(..^UserHashSize);

    /// <param name="id">A UUID of version 7.</param>
    public static RequestStamp Of(Guid id, string user, string target, ReadOnlySpan<byte> body)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(user));
        byte[] name = [.. id.ToByteArray(bigEndian: true), .. hash.GetHashAndReset().AsSpan(0, UserHashSize)];
        hash.AppendData(Encoding.UTF8.GetBytes(target + "\n"));
        hash.AppendData(body);
        return new RequestStamp(name, hash.GetHashAndReset()[..DigestSize]);
    }
}
