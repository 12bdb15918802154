using Cluster.Platform.Memory;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches;

/// <summary>
/// Counts the replies that the shards of a node have begun and not yet handed to a connection or sent to a peer. Medium and large replies
/// have an account each, so that neither waits for the other. Each limit lies below what a link queues of that size. Any thread.
/// </summary>
internal sealed class ReplyMemory(TimeProvider time)
{
    private const int SmallBytesMax = 64 << 10;
    private const int MediumBytesMax = MessageLimits.WholeBytesMax;

    private Account _medium = new(MemoryBudget.Scale(48L << 20), time);
    private Account _large = new(MemoryBudget.Scale(128L << 20), time);

    public bool IsShort => _medium.IsFull || _large.IsFull;

    /// <summary>Null for small replies: they are not counted and never wait.</summary>
    public Account? AccountFor(long bytes)
    {
        if (bytes <= SmallBytesMax) return null;
        ref var account = ref bytes <= MediumBytesMax ? ref _medium : ref _large;
        // A reply that was queued for a link while that stopped is never released. It must not block reads forever.
        if (account.IsStuck) account = new Account(account.BytesMax, time);
        return account;
    }

    internal sealed class Account(long bytesMax, TimeProvider time)
    {
        private static readonly TimeSpan StuckAfter = TimeSpan.FromSeconds(10);

        private long _bytes;
        private long _changedAt;

        public long BytesMax => bytesMax;

        /// <summary>Also while the connections hold so much that more replies would have some of them closed.</summary>
        public bool IsFull => IsSpent || MemoryBudget.OfProcess.AreClientsNearLimit;

        private bool IsSpent => Volatile.Read(ref _bytes) >= bytesMax;

        public bool IsStuck => IsSpent && time.GetElapsedTime(Volatile.Read(ref _changedAt)) > StuckAfter;

        public void Add(long bytes)
        {
            Volatile.Write(ref _changedAt, time.GetTimestamp());
            Interlocked.Add(ref _bytes, bytes);
        }
    }
}
