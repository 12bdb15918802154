using Cluster.Storage.Keys;

namespace Cluster.Commands.Scripting;

/// <summary>The system keys in which a shard stores scripts and functions (docs/formats/scripts.md).</summary>
internal static class ScriptKeys
{
    public const int LengthMax = 64 + Shebang.NameLengthMax;

    public static ReadOnlySpan<byte> Of(ReadOnlySpan<byte> kind, scoped ReadOnlySpan<byte> name, Span<byte> to)
    {
        SystemKeys.Prefix.CopyTo(to);
        kind.CopyTo(to[SystemKeys.Prefix.Length..]);
        name.CopyTo(to[(SystemKeys.Prefix.Length + kind.Length)..]);
        return to[..(SystemKeys.Prefix.Length + kind.Length + name.Length)];
    }

    public static byte[] Of(string name) => [.. SystemKeys.Prefix, .. System.Text.Encoding.Latin1.GetBytes(name)];

    /// <summary>Like <see cref="Read"/>, from the shard that has the cluster's code.</summary>
    public static byte[]? ReadShared(Keyspace keys, ReadOnlySpan<byte> key, bool isImmutable = false) =>
        keys.Commands.TryReadCode(key, isImmutable, out byte[]? value) ? value : Read(keys, key);

    /// <summary>Null if the key does not exist.</summary>
    public static byte[]? Read(Keyspace keys, ReadOnlySpan<byte> key)
    {
        keys.Scratch.Clear();
        return keys.Staged.TryRead(key, keys.Scratch) ? keys.Scratch.Span.ToArray() : null;
    }
}
