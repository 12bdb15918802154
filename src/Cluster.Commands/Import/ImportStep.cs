using System.Buffers.Binary;
using Cluster.Commands.Keys;

namespace Cluster.Commands.Import;

[Flags]
internal enum StepOptions : byte
{
    None = 0,

    /// <summary>The times that it sets are held (<see cref="HeldExpiry"/>).</summary>
    HoldsExpiry = 1,

    /// <summary>It is left out, and counted, if the key that it would create exists.</summary>
    KeepsExisting = 2,

    /// <summary>A RENAME of a key that was built in parts. It is left out if that has expired meanwhile.</summary>
    Publishes = 4,

    /// <summary>A PERSIST that does not run. Its key's held times are released, and it is counted if some are left.</summary>
    Releases = 8,
}

/// <summary>The argument of IMPORT.APPLY that stands before each command (docs/formats/import.md).</summary>
internal readonly record struct ImportStep(StepOptions Options, int Database, int Arguments)
{
    public const int Bytes = 6;

    /// <summary>A malformed one has no arguments.</summary>
    public static ImportStep Read(ReadOnlySpan<byte> from) => from is [< 16, < Databases.CountMax, _, _, _, _]
        ? new((StepOptions)from[0], from[1], BinaryPrimitives.ReadInt32LittleEndian(from[2..]))
        : default;

    public bool Has(StepOptions option) => (Options & option) != 0;

    public Span<byte> Write(Span<byte> to)
    {
        (to[0], to[1]) = ((byte)Options, (byte)Database);
        BinaryPrimitives.WriteInt32LittleEndian(to[2..], Arguments);
        return to;
    }
}
