using Cluster.Shards.Batches.Sessions;
using ClusterConnections;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// Sends the commands of several connections as one batch, and hands out its replies. To a shard it is a connection that sends a pipeline
/// and waits for all replies: it is its own lane, and has its own session. One holder at a time.
/// </summary>
internal sealed class CombinedBatch(WriteCombiner combiner, long createdAt) : IBatchOwner
{
    private readonly ConnectionSession _session = new() { Random = combiner.Random };
    private readonly List<CommandBatch> _parts = [];

    public long CreatedAt => createdAt;

    public int Count => _parts.Count;

    public void Add(CommandBatch part) => _parts.Add(part);

    /// <summary>A single part is submitted as it is, in the session of its own connection.</summary>
    public void Submit()
    {
        int parts = _parts.Count;
        combiner.Submit(parts == 1 ? TakeOnlyPart() : Combine(), parts);
    }

    /// <summary>A deferred command has had no effect. Its part is submitted by itself.</summary>
    public void Completed(CommandBatch batch)
    {
        if (batch.Replies.HasDeferred) combiner.Suspend();
        bool isServed = true;
        for (int i = 0; i < _parts.Count; i++)
        {
            if (batch.Replies.IsDeferred(i))
            {
                combiner.Submit(_parts[i], writes: 1);
                continue;
            }

            isServed &= !batch.IsRefused(i) || RedisError.CodeOf(batch.ReplyBytes(i)) == RedisCode.Err;
            _parts[i].Shard = batch.Shard;
            _parts[i].Replies.CopyReply(0, batch, i);
            _parts[i].Complete();
        }

        _parts.Clear();
        batch.Release();
        // Otherwise a shard may still have work of this session.
        if (isServed) combiner.Reuse(this);
    }

    private CommandBatch TakeOnlyPart()
    {
        var part = _parts[0];
        _parts.Clear();
        combiner.Reuse(this);
        return part;
    }

    /// <summary>It has no allowance, because its replies are short.</summary>
    private CommandBatch Combine()
    {
        var batch = CommandBatch.Rent();
        (batch.Owner, batch.Session, batch.Policy) = (this, _session, _parts[0].Policy);
        foreach (var part in _parts) batch.Arguments.AddCopy(part, 0);
        return batch;
    }
}
