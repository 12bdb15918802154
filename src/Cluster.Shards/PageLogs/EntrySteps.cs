using System.Buffers.Binary;

namespace Cluster.Shards.PageLogs;

/// <summary>
/// Transactions that wait together share an entry and its record. An undo must tell them apart, so each but the last leaves a step: its
/// changes, in a form that the log's owner defines. The steps have the microseconds just before the record's time.
/// </summary>
internal static class EntrySteps
{
    /// <summary>A writer begins another entry before its steps outgrow these.</summary>
    public const int BytesMax = 1 << 20, CountMax = 1000;

    private const byte Version = 1;

    /// <summary>In µs since 1970.</summary>
    /// <param name="transaction">Counts from 0. The one after the last step has the record's time.</param>
    public static long TimeOf(int transaction, int steps, long recordTime) => recordTime - steps + transaction;

    public static byte[] Write(IReadOnlyList<byte[]> steps)
    {
        using var value = new MemoryStream(1 + steps.Sum(step => sizeof(int) + step.Length));
        using var writer = new BinaryWriter(value);
        writer.Write(Version);
        foreach (byte[] step in steps)
        {
            writer.Write(step.Length);
            writer.Write(step);
        }

        return value.GetBuffer();
    }

    public static List<byte[]> Read(ReadOnlySpan<byte> value)
    {
        if (value is not [Version, .. var rest]) throw Unreadable();
        List<byte[]> steps = [];
        while (!rest.IsEmpty)
        {
            if (!BinaryPrimitives.TryReadUInt32LittleEndian(rest, out uint length) || length > rest.Length - sizeof(uint))
                throw Unreadable();
            steps.Add(rest.Slice(sizeof(uint), (int)length).ToArray());
            rest = rest[(sizeof(uint) + (int)length)..];
        }

        return steps;
    }

    private static PageLogException Unreadable() =>
        new(PageLogProblem.Unreadable, "the steps of an entry are damaged, or were written by a later release");
}
