using System.Buffers.Binary;

namespace Cluster.Storage.Keys;

/// <summary>A shard's part in its newest move (docs/design/moves.md). The values are on disk.</summary>
internal enum MovePhase : byte
{
    /// <summary>It has no mark. A shard of the first topology serves, and a child does not.</summary>
    None = 0,

    /// <summary>A parent that serves while it is copied.</summary>
    Moving = 1,

    /// <summary>A parent that holds its commands until the move is decided.</summary>
    Paused = 2,

    /// <summary>A parent whose keys belong to its children for good.</summary>
    Sealed = 3,

    /// <summary>A child that receives the copy.</summary>
    Filling = 4,

    /// <summary>A child that has all its keys, of a move that was sealed. It does not serve yet.</summary>
    Ready = 5,

    /// <summary>It serves: a child after all were ready, or a parent of a cancelled move.</summary>
    Open = 6,
}

/// <summary>
/// The value of the system key that holds a shard's <see cref="MovePhase"/> (docs/formats/move.md). The phase is in the value's length,
/// which the directory knows. So no command waits for the disk to learn it, and a truncation or snapshot needs no code for it.
/// </summary>
/// <param name="Move">The move's number in the topology.</param>
/// <param name="Attempt">Rises with each new start of that move's copy. It fences the earlier ones.</param>
/// <param name="Sequence">
/// For Filling, how many parts of the copy it has. Otherwise the mark's LSN, but a child's Open keeps that of Ready.
/// </param>
/// <param name="Horizon">Sessions that were born up to then may have written to a parent of this shard.</param>
internal readonly record struct MoveMark(MovePhase Phase, int Move, long Attempt = 0, long Sequence = 0, long Horizon = 0)
{
    public const int BytesMax = FieldBytes + (int)MovePhase.Open;

    private const int FieldBytes = 28;

    private static readonly byte[] KeyBytes = [.. SystemKeys.Prefix, .. "move"u8];

    public static ReadOnlySpan<byte> Key => KeyBytes;

    public static MovePhase PhaseOf(in KeyLookup mark) =>
        mark.Found ? (MovePhase)(mark.ValueLength(KeyBytes.Length) - FieldBytes) : MovePhase.None;

    public static MoveMark Read(ReadOnlySpan<byte> value) => new(
        (MovePhase)(value.Length - FieldBytes), BinaryPrimitives.ReadInt32LittleEndian(value),
        BinaryPrimitives.ReadInt64LittleEndian(value[4..]), BinaryPrimitives.ReadInt64LittleEndian(value[12..]),
        BinaryPrimitives.ReadInt64LittleEndian(value[20..]));

    public byte[] ToValue()
    {
        var value = new byte[FieldBytes + (int)Phase];
        BinaryPrimitives.WriteInt32LittleEndian(value, Move);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(4), Attempt);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(12), Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(20), Horizon);
        return value;
    }
}
