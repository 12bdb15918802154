using Cluster.Storage.Keys.Pages;

namespace Cluster.Storage.Keys.Spaces;

/// <summary>
/// Turns names into stored keys (docs/formats/keys.md#databases). In space 0 they are the same. In any other, the name follows a header
/// that begins like a system key. Clients cannot name such keys, so no name in one space is a stored key of another.
/// An instance is a buffer for one thread at a time.
/// </summary>
internal sealed class SpaceKeys
{
    public const int Spaces = 512;

    /// <summary>The spaces that every release knows. A flush takes one of these.</summary>
    public const int LowSpaces = 256;

    /// <summary>Follows <see cref="SystemKeys.Prefix"/>, plus the space's ninth bit. System keys have a letter there.</summary>
    private const byte Mark = 0xDB;

    private byte[] _key = [];

    public static int HeaderBytes => SystemKeys.Prefix.Length + 2;

    public static bool HasHeader(ReadOnlySpan<byte> key) =>
        key.Length >= HeaderBytes && key[HeaderBytes - 2] is Mark or Mark + 1 && key.StartsWith(SystemKeys.Prefix);

    public static int SpaceOf(ReadOnlySpan<byte> key) => HasHeader(key) ? ((key[HeaderBytes - 2] - Mark) << 8) | key[HeaderBytes - 1] : 0;

    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> key) => HasHeader(key) ? key[HeaderBytes..] : key;

    /// <summary>The stored key is a system key or a page. Those belong to no space.</summary>
    public static bool IsHidden(ReadOnlySpan<byte> key) => SystemKeys.Contains(key) || PageKey.Is(key);

    public static void WriteHeader(int space, Span<byte> to)
    {
        SystemKeys.Prefix.CopyTo(to);
        (to[HeaderBytes - 2], to[HeaderBytes - 1]) = ((byte)(Mark + (space >> 8)), (byte)space);
    }

    /// <summary>The stored key, valid until the next call. A name that has a header stays in the space of that header.</summary>
    public ReadOnlySpan<byte> Of(int space, ReadOnlySpan<byte> name)
    {
        if (HasHeader(name))
            return SpaceOf(name) == 0 ? NameOf(name) : name;
        if (space == 0 || IsHidden(name))
            return name;
        var length = HeaderBytes + name.Length;
        if (_key.Length < length || _key.Length > Math.Max(length, 4096))
            _key = new byte[Math.Max(length, 256)];
        WriteHeader(space, _key);
        name.CopyTo(_key.AsSpan(HeaderBytes));
        return _key.AsSpan(0, length);
    }
}
