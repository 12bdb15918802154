namespace Cluster.Shards.Batches;

/// <summary>
/// One command of a <see cref="CommandBatch"/>. Offsets point into the batch's argument bytes, where the value follows the key. The value
/// of <see cref="CommandKind.SetMany"/> is a list of pairs; see <see cref="PairReader"/>.
/// </summary>
internal struct Command
{
    public CommandKind Kind;
    public CommandFlags Flags;
    public byte Database;

    /// <summary>A read that could not be repeated after a later write of its batch. Its reply is stored with that write (C75).</summary>
    public bool IsKept;

    public int KeyOffset;
    public int KeyLength;
    public int ValueLength;

    /// <summary>
    /// The record that this command appended on the leader, 0 while there is none. Such a command may only be answered with its result or
    /// as unknown.
    /// </summary>
    public long AppendedLsn;

    /// <summary>The record that an earlier attempt on this node appended, committed or not; 0 if unknown. Used only in replies.</summary>
    internal long EarlierLsn;

    public readonly int ValueOffset => KeyOffset + KeyLength;

    internal readonly bool IsJoined => (Flags & CommandFlags.Joined) != 0 && Kind is CommandKind.Get or CommandKind.Exists;

    internal readonly bool AcceptsAnyType => Kind == CommandKind.Get && (Flags & CommandFlags.AnyType) != 0;

    /// <summary>A SET whose effect and reply do not depend on the key.</summary>
    internal readonly bool IsPlainSet => Kind == CommandKind.Set && (Flags & ~CommandFlags.Expires) == 0;

    public readonly bool IsWrite =>
        Writes(Kind) && (Kind is not (CommandKind.Transaction or CommandKind.Call) || (Flags & CommandFlags.ReadsOnly) == 0);

    /// <summary>Whether a command of that kind may append a record.</summary>
    public static bool Writes(CommandKind kind) => CommandKinds.IsWrite(kind);

    /// <summary>Whether clients must not name the key.</summary>
    public static bool IsReserved(ReadOnlySpan<byte> key) => SpaceKeys.IsHidden(key) || SpaceKeys.HasHeader(key);
}
