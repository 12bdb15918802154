using System.Security.Cryptography;
using System.Text;

namespace Cluster.Commands.Scripting;

/// <summary>The name of a script: the SHA-1 of its source, as 40 lower-case hexadecimal digits.</summary>
internal static class ScriptHash
{
    public const int Length = 40;

    public static byte[] Of(ReadOnlySpan<byte> source) => Write(source, new byte[Length]).ToArray();

    public static Span<byte> Write(ReadOnlySpan<byte> source, Span<byte> to)
    {
        Span<byte> digest = stackalloc byte[SHA1.HashSizeInBytes];
        SHA1.HashData(source, digest);
        Convert.TryToHexStringLower(digest, to, out int length);
        return to[..length];
    }

    /// <summary>Clients may send a hash in upper case. Returns false if the text cannot be one.</summary>
    public static bool TryNormalize(ReadOnlySpan<byte> text, Span<byte> to) =>
        text.Length == Length && Ascii.ToLower(text, to, out _) == System.Buffers.OperationStatus.Done;
}
