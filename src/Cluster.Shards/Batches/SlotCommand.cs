using System.Buffers.Binary;
using System.Text;
using Cluster.Storage.Slots;

namespace Cluster.Shards.Batches;

/// <summary>Values travel between nodes: append only.</summary>
internal enum SlotCommandKind : byte
{
    Create = 1,
    Advance = 2,
    Drop = 3,

    /// <summary>As Advance, but recorded and committed before the answer.</summary>
    AdvanceNow = 4,

    /// <summary>Replies with the record that created the slot.</summary>
    Origin = 5,

    /// <summary>Appends a record and replies with it. Every write that was acknowledged lies before it.</summary>
    Mark = 6,

    /// <summary>Replies with the first record that the slot needs. A slot that has passed the seal gets -SEALED.</summary>
    Position = 7,

    /// <summary>Its name is that of a page log. Replies with all that the valid slots follow of that log.</summary>
    Demand = 8,
}

/// <summary>
/// A slot operation for a shard's leader. It is the value of a <see cref="CommandKind.ReplicationSlot"/> command whose key is the
/// slot name.
/// </summary>
/// <param name="Lsn">For Create, the first record to retain (none: from now on). For Advance, the last record no longer needed.</param>
internal readonly record struct SlotCommand(SlotCommandKind Kind, ReplicationSlotKind SlotKind, Lsn Lsn, ReplicationSlotLimits Limits)
{
    public const int FixedBytes = 2 + (4 * sizeof(long));

    /// <summary>For the creation of a slot with a source or a prefix.</summary>
    public string? Source { get; init; }

    public int Bytes => FixedBytes + Encoding.UTF8.GetByteCount(Source ?? "");

    internal static SlotCommand Demand => new(SlotCommandKind.Demand, default, Lsn.None, default);

    internal static SlotCommand Origin => new(SlotCommandKind.Origin, default, Lsn.None, default);

    internal static SlotCommand Mark => new(SlotCommandKind.Mark, default, Lsn.None, default);

    internal static SlotCommand Position => new(SlotCommandKind.Position, default, Lsn.None, default);

    /// <summary>
    /// Origin and Mark refuse a slot without elements, unless they are asked in this form. That tells the kinds apart. It also keeps a
    /// node of 0.6.0 from reading such a slot, which would take a record without a note for a gap.
    /// </summary>
    internal SlotCommand ForAnyKind => this with { SlotKind = ReplicationSlotKind.Consumer };

    /// <summary>
    /// Creates an archiver or consumer slot that retains the log from <paramref name="from"/> (0: from now on). A limit of 0 uses the
    /// configured one.
    /// </summary>
    public static SlotCommand Create(bool archiver, long from, long recordsMax, long bytesMax, TimeSpan idleMax) => new(
        SlotCommandKind.Create, archiver ? ReplicationSlotKind.Archiver : ReplicationSlotKind.Consumer, new Lsn(from),
        new ReplicationSlotLimits(recordsMax, bytesMax, (long)idleMax.TotalMicroseconds));

    /// <param name="through">The last record no longer needed. 0 only marks the slot as active.</param>
    /// <param name="now">Commits the advance before replying. Otherwise it goes into the next slot record.</param>
    public static SlotCommand Advance(long through, bool now) =>
        new(now ? SlotCommandKind.AdvanceNow : SlotCommandKind.Advance, default, new Lsn(through), default);

    public static SlotCommand Drop() => new(SlotCommandKind.Drop, default, Lsn.None, default);

    public void Write(Span<byte> to)
    {
        to[0] = (byte)Kind;
        to[1] = (byte)SlotKind;
        BinaryPrimitives.WriteInt64LittleEndian(to[2..], Lsn.Value);
        BinaryPrimitives.WriteInt64LittleEndian(to[10..], Limits.Records);
        BinaryPrimitives.WriteInt64LittleEndian(to[18..], Limits.Bytes);
        BinaryPrimitives.WriteInt64LittleEndian(to[26..], Limits.IdleMicros);
        Encoding.UTF8.GetBytes(Source, to[FixedBytes..]);
    }

    /// <summary>Returns false if the bytes are malformed or the values are invalid.</summary>
    public static bool TryRead(ReadOnlySpan<byte> from, out SlotCommand command)
    {
        command = default;
        if (from.Length is < FixedBytes or > FixedBytes + ReplicationSlot.SourceBytesMax) return false;
        long Number(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadInt64LittleEndian(bytes[at..]);
        command = new SlotCommand(
            (SlotCommandKind)from[0], (ReplicationSlotKind)from[1], new Lsn(Number(from, 2)),
            new ReplicationSlotLimits(Number(from, 10), Number(from, 18), Number(from, 26)));
        if (from.Length > FixedBytes) command = command with { Source = Encoding.UTF8.GetString(from[FixedBytes..]) };
        var limits = command.Limits;
        return Enum.IsDefined(command.Kind) && command.Lsn >= Lsn.None && limits.Records >= 0 && limits.Bytes >= 0 && limits.IdleMicros >= 0
            && command.SlotKind.HasSourceText() == (command.Source is not null)
            && (command.Kind != SlotCommandKind.Create
                || command.SlotKind is ReplicationSlotKind.Archiver or ReplicationSlotKind.Source || command.SlotKind.ReadsChanges());
    }
}
