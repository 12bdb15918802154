using Cluster.Storage;

namespace Cluster.Actors.Moves;

/// <summary>Continues the parents' change feeds in a child. Both halves run in a turn of that shard's leader.</summary>
internal static class SlotHandover
{
    /// <summary>What the children must know of a sealed parent's slots.</summary>
    public static byte[] Export(ShardStore parent) => [];

    /// <summary>Runs just before the record that makes the child ready, and again if that record is lost.</summary>
    /// <param name="exported">Of each parent that overlaps the child.</param>
    public static void Import(ShardStore child, Term term, long timestamp, IReadOnlyList<ReadOnlyMemory<byte>> exported)
    {
    }
}
