namespace Cluster.Commands.Requests;

/// <summary>Checks a command's arguments. For one with several keys, it returns the request for the first.</summary>
internal delegate KeyRequest RequestParser(CommandArguments arguments);

/// <summary>
/// A string or expiry command in parsed form. Such commands travel between nodes in this form.
/// </summary>
internal ref struct KeyRequest(KeyAction action, ReadOnlySpan<byte> key = default, KeyOptions options = KeyOptions.None)
{
    internal KeyAction Action = action;
    internal KeyOptions Options = options;
    public ReadOnlySpan<byte> Key = key;
    public ReadOnlySpan<byte> Value;

    /// <summary>An increment, the first byte of a range, or a time as <see cref="IStagedKeys.ExpiryOf"/> takes it.</summary>
    public long Number;

    /// <summary>The last byte of a range.</summary>
    public long Last;

    /// <summary>The parsed form has no room for it, so a command with one travels as it was sent.</summary>
    public ValueCondition Condition;

    /// <summary>The client gets 1 for ok and 0 for nil.</summary>
    public bool RepliesWithInteger;

    /// <summary>Set if the arguments are wrong.</summary>
    public string? Error;

    internal static KeyRequest Invalid(string error) => new() { Error = error };

    internal readonly bool HasAny(KeyOptions options) => (Options & options) != 0;

    /// <summary>The range within a value of that length. Negative positions count from its end.</summary>
    public readonly (int Offset, int Length) RangeIn(int length)
    {
        if (Action != KeyAction.GetRange) return (0, length);
        if (Last < Number && Number < 0) return (0, 0);
        long first = Number < 0 ? Math.Max(0, Number + length) : Number;
        long last = Math.Min(Last < 0 ? Math.Max(0, Last + length) : Last, length - 1L);
        return first > last ? (0, 0) : ((int)first, (int)(last - first + 1));
    }
}

/// <summary>The values are command kinds of docs/formats/peer-frame.md.</summary>
internal enum KeyAction : byte
{
    Get = 1,
    Set = 2,
    Delete = 3,
    Exists = 4,
    TimeToLive = 8,
    Increment = 9,
    Append = 10,
    SetRange = 11,
    GetRange = 12,
    Length = 13,
    Expire = 14,
    Persist = 15,
    GetDelete = 16,
    GetExpire = 17,
}

/// <summary>The values are command flags of docs/formats/peer-frame.md. A bit's meaning depends on the action.</summary>
[Flags]
internal enum KeyOptions : byte
{
    None = 0,
    IfAbsent = 1,
    IfPresent = 2,
    Expires = 4,
    ReturnOld = 8,
    KeepExpiry = 16,
    IfLater = 32,
    IfSooner = 64,
    AnyType = IfAbsent,
    Touches = IfPresent,
    NotANumber = IfAbsent,
    Absolute = ReturnOld,
    Seconds = KeepExpiry,
}
