using System.Buffers.Binary;

namespace Cluster.Shards.Batches;

/// <summary>The mark that the first deferred key of a large MGET carries to its next step.</summary>
internal static class ResumeMark
{
    /// <summary>0 if the command carries none.</summary>
    public static long In(CommandBatch batch, int index) =>
        batch[index] is { Kind: CommandKind.Get, ValueLength: sizeof(long) }
            ? BinaryPrimitives.ReadInt64LittleEndian(batch.Value(index))
            : 0;
}
