using Cluster.Shards.Batches;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Execution;

/// <summary>How a replica of any shard but the first gets at the <see cref="SharedCode"/>. For its actor and its worker.</summary>
internal sealed class CodeReader(ShardServices services, IShardMailbox mailbox)
{
    private Action? _arrived;
    private bool _hasArrived;

    /// <summary>If it returns false, the shard is woken when it is worth asking again.</summary>
    public bool TryRead(ReadOnlySpan<byte> key, CommandBatch batch, bool isImmutable, out byte[]? value) =>
        services.Router.Code.TryRead(key, batch.Progress.SubmittedAt, isImmutable, _arrived ??= Arrived, out value);

    /// <summary>Whether an awaited read has ended since the last call.</summary>
    public bool TakeArrival() => Interlocked.Exchange(ref _hasArrived, false);

    private void Arrived()
    {
        Volatile.Write(ref _hasArrived, true);
        mailbox.Post(Wake.Instance);
    }
}
