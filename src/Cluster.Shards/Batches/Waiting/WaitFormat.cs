using System.Runtime.InteropServices;
using Cluster.Commands.Execution;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches.Waiting;

/// <summary>The key of a command with <see cref="CommandFlags.Try"/>, little-endian.</summary>
/// <param name="Id">Names the waiter among those of its node.</param>
/// <param name="Ticket">0 until a leader has registered it.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct TryHeader(long Id, long Ticket)
{
    public const int Bytes = 16;

    public static TryHeader Of(CommandBatch batch) => MemoryMarshal.Read<TryHeader>(batch.Key(0));
}

/// <summary>
/// The start of the bulk reply to a try that has to wait, little-endian. <see cref="WaitRequest.Replacements"/> follow. Ticket and epoch
/// are 0 in a reply that a session has stored, because that reply registers nothing.
/// </summary>
/// <param name="Epoch">Grows whenever the leader may have forgotten the waiters of this node.</param>
/// <param name="IsInconclusive">The try has left something to earlier waiters, or has counted replicas. So nil would be untrue.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct WaitReply(
    long Ticket, long Epoch, bool IsInconclusive, WaitKind Kind, KeyType Type, int FirstKey, int Keys, int Group)
{
    public const int Bytes = 31;

    /// <summary>Returns false if the try has a final reply or an error.</summary>
    public static bool TryRead(CommandBatch batch, out WaitReply reply)
    {
        reply = default;
        return batch.ReplyTo(0).Kind == ReplyKind.Bulk && MemoryMarshal.TryRead(batch.ReplyBytes(0), out reply);
    }

    public void WriteTo(Span<byte> to) => MemoryMarshal.Write(to, in this);
}

/// <summary>The body of both messages: `i32 count`, then the ids.</summary>
internal static class WaiterIds
{
    /// <summary>Keeps a message in one piece.</summary>
    public const int PerMessageMax = 8192;

    public static void Write(long[] ids, WireWriter to)
    {
        to.I32(ids.Length);
        foreach (long id in ids) to.I64(id);
    }

    public static long[] Read(ref WireReader from)
    {
        long[] ids = new long[from.Count(sizeof(long))];
        for (int i = 0; i < ids.Length; i++) ids[i] = from.I64();
        return ids;
    }
}
