using System.Collections.Frozen;
using System.Text;

namespace ClusterConnections;

/// <summary>The first word of an error in the Redis protocol, which is a member's name in capitals. The rest is for people.</summary>
internal enum RedisCode
{
    /// <summary>There is no error.</summary>
    None,

    /// <summary>A code that nothing here acts on. A script may choose any.</summary>
    Other,

    Ask,
    Behind,
    Busy,
    ClusterDown,
    CrossSlot,
    Err,
    Fenced,
    Loading,
    MasterDown,
    Misconf,
    Moved,
    NoAuth,
    NoMasterLink,
    NoPerm,
    NoReplicas,
    NoSlot,
    Oom,
    ReadOnly,
    Sealed,
    SlotLost,
    TryAgain,

    /// <summary>The command may have run.</summary>
    Unknown,

    WrongPass,
    WrongType,
}

/// <summary>Takes an error of the Redis protocol apart. Each method expects it without its leading minus sign.</summary>
internal static class RedisError
{
    private const int CodeLengthMax = 16;

    private static readonly FrozenDictionary<string, RedisCode>.AlternateLookup<ReadOnlySpan<char>> Codes = Enum.GetValues<RedisCode>()
        .Except([RedisCode.None, RedisCode.Other])
        .ToFrozenDictionary(static code => WordOf(code), StringComparer.Ordinal)
        .GetAlternateLookup<ReadOnlySpan<char>>();

    public static string WordOf(RedisCode code) => code.ToString().ToUpperInvariant();

    /// <summary><see cref="RedisCode.None"/> for null or an empty text.</summary>
    public static RedisCode CodeOf(ReadOnlySpan<char> error)
    {
        if (error.IsEmpty) return RedisCode.None;
        int space = error.IndexOf(' ');
        var word = space < 0 ? error : error[..space];
        return Codes.TryGetValue(word, out var code) ? code : RedisCode.Other;
    }

    public static RedisCode CodeOf(ReadOnlySpan<byte> error)
    {
        Span<char> start = stackalloc char[CodeLengthMax];
        int length = Encoding.Latin1.GetChars(error[..Math.Min(error.Length, CodeLengthMax)], start);
        return CodeOf(start[..length]);
    }

    /// <summary>The code as it was sent, for traces. It also names those that <see cref="RedisCode"/> lacks.</summary>
    public static string WordOf(string error) => error.Split(' ', 2)[0];

    /// <summary>What follows the code.</summary>
    public static string TextOf(string error) => error[(error.IndexOf(' ') + 1)..];

    /// <summary>The address in `MOVED SLOT HOST:PORT`, or null for any other error.</summary>
    public static string? RedirectOf(string error) =>
        CodeOf(error) == RedisCode.Moved && error.Split(' ') is [_, _, var address] ? address : null;
}
