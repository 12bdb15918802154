using System.Buffers.Binary;

namespace Cluster.Storage.Time;

/// <summary>
/// The payload of a <see cref="RecordKind.Clock"/> record (docs/formats/record.md). Timestamps are the time of day, which may leap.
/// Expiry times are cluster time, which does not. This record says how the two relate from here on. The default holds before the first.
/// </summary>
internal readonly record struct ClockRecord
{
    public const int Bytes = 1 + 5 * sizeof(long);

    private const byte Version = 1;

    /// <summary>How many leaps of the time of day the cluster has followed.</summary>
    public long Epoch { get; init; }

    /// <summary>Cluster time minus the time of day, in µs. Adding it to a timestamp makes it comparable with expiry times.</summary>
    public long ExpiryOffset { get; init; }

    /// <summary>How far the time of day leapt before this record, µs. 0 if the record only ends timestamps from the future.</summary>
    public long Leap { get; init; }

    /// <summary>Records through this LSN may hold expiry times that were counted from a future time. None once they are repaired.</summary>
    public Lsn RepairThrough { get; init; }

    /// <summary>The cluster time at which those records were found, µs.</summary>
    public long FoundAt { get; init; }

    public static bool IsValid(ReadOnlySpan<byte> payload) =>
        payload.Length == Bytes && payload[0] == Version && Field(payload, 0) >= 0 && Field(payload, 3) >= 0;

    /// <summary>Reads a payload that has already been validated.</summary>
    public static ClockRecord Read(ReadOnlySpan<byte> payload) => new()
    {
        Epoch = Field(payload, 0),
        ExpiryOffset = Field(payload, 1),
        Leap = Field(payload, 2),
        RepairThrough = new Lsn(Field(payload, 3)),
        FoundAt = Field(payload, 4),
    };

    public static ClockRecord Of(ControlRecord? record) => record is null ? default : Read(record.Payload.Span);

    public byte[] Encode()
    {
        var payload = new byte[Bytes];
        payload[0] = Version;
        ReadOnlySpan<long> fields = [Epoch, ExpiryOffset, Leap, RepairThrough.Value, FoundAt];
        for (var i = 0; i < fields.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(payload.AsSpan(1 + i * sizeof(long)), fields[i]);
        return payload;
    }

    private static long Field(ReadOnlySpan<byte> payload, int index) =>
        BinaryPrimitives.ReadInt64LittleEndian(payload[(1 + index * sizeof(long))..]);
}
