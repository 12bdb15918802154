using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace Cluster.Commands.Strings;

/// <summary>IFEQ, IFNE, IFDEQ or IFDNE with its argument. The default is no condition.</summary>
internal readonly ref struct ValueCondition(ReadOnlySpan<byte> given, bool wantsEqual, bool isDigest)
{
    public const string Syntax = "IFEQ value | IFNE value | IFDEQ digest | IFDNE digest";
    public const int DigestLength = 16;

    private readonly ReadOnlySpan<byte> _given = given;

    public bool IsPresent { get; } = true;

    /// <summary>Reads the option at that index, if it is one and has its argument.</summary>
    public static ValueCondition At(CommandArguments arguments, int index) =>
        index + 1 >= arguments.Count ? default
        : arguments.Is(index, "IFEQ"u8) ? new(arguments[index + 1], wantsEqual: true, isDigest: false)
        : arguments.Is(index, "IFNE"u8) ? new(arguments[index + 1], wantsEqual: false, isDigest: false)
        : arguments.Is(index, "IFDEQ"u8) ? new(arguments[index + 1], wantsEqual: true, isDigest: true)
        : arguments.Is(index, "IFDNE"u8) ? new(arguments[index + 1], wantsEqual: false, isDigest: true)
        : default(ValueCondition);

    /// <summary>XXH3 in hexadecimal.</summary>
    public static Span<byte> Digest(scoped ReadOnlySpan<byte> value, Span<byte> to)
    {
        XxHash3.HashToUInt64(value).TryFormat(to, out _, "x16", CultureInfo.InvariantCulture);
        return to;
    }

    /// <summary>Empty if the key can be compared.</summary>
    public ReadOnlySpan<byte> ErrorFor(StoredKey stored) =>
        !IsPresent || !stored.Exists ? default
        : stored.Type != KeyType.String ? CommandCall.WrongType
        : isDigest && _given.Length != DigestLength ? "ERR must be exactly 16 hexadecimal characters"u8
        : default;

    /// <summary>A missing key equals nothing.</summary>
    public bool IsMet(Keyspace keys, scoped ReadOnlySpan<byte> key, StoredKey stored)
    {
        if (!IsPresent) return true;
        if (!stored.Exists) return !wantsEqual;
        var value = keys.ReadString(key).Span;
        return wantsEqual
            == (isDigest ? Ascii.EqualsIgnoreCase(Digest(value, stackalloc byte[DigestLength]), _given) : value.SequenceEqual(_given));
    }
}
