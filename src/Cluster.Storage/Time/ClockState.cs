using System.Buffers.Binary;
using Cluster.Storage.State;

namespace Cluster.Storage.Time;

/// <summary>What a node remembers of cluster time across a restart (docs/formats/state-files.md).</summary>
/// <param name="Boot">Identifies the boot that the monotonic clock counts from. Empty if unknown.</param>
/// <param name="Steady">The monotonic clock when this was saved, in µs.</param>
/// <param name="Time">Cluster time at that moment, in µs.</param>
/// <param name="Leaps">The leaps followed up to that moment.</param>
internal sealed record ClockState(Guid Boot, long Steady, long Time, ClockLeaps Leaps)
{
    public const string FileName = "clock.state";

    private const ushort Version = 1;
    private const int Bytes = 16 + 4 * sizeof(long);

    private static ulong Magic => BinaryPrimitives.ReadUInt64LittleEndian("CLCLOCK1"u8);

    /// <summary>Null if the folder has no such file. Throws <see cref="StateFileException"/> if it is damaged.</summary>
    public static ClockState? Load(IFileLayer files, string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (StateFile.Read(files, path, Magic, Version, out _) is not { } content)
            return null;
        if (content.Length != Bytes)
            throw new StateFileException(path, $"it holds {content.Length} bytes, not {Bytes}");
        return new ClockState(new Guid(content.AsSpan(0, 16)), Field(0), Field(1), new ClockLeaps(Field(2), Field(3)));

        long Field(int index) => BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(16 + index * sizeof(long)));
    }

    public void Save(IFileLayer files, string folder)
    {
        Span<byte> content = stackalloc byte[Bytes];
        Boot.TryWriteBytes(content);
        ReadOnlySpan<long> fields = [Steady, Time, Leaps.Epoch, Leaps.Sum];
        for (var i = 0; i < fields.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(content[(16 + i * sizeof(long))..], fields[i]);
        StateFile.Write(files, Path.Combine(folder, FileName), Magic, Version, content);
    }
}
