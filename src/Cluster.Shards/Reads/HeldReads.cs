using System.Diagnostics.CodeAnalysis;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Reads;

/// <summary>
/// READONLY batches that wait for the heads of large strings from disk, so that a replica serves any string without its leader.
/// Later batches of their lanes wait behind them (C6). None of these batches has had any effect.
/// </summary>
internal sealed class HeldReads(ReplicaContext context)
{
    private readonly Dictionary<Lane, List<HeldBatch>> _lanes = [];
    private readonly Queue<HeldBatch> _ready = [];

    public bool IsEmpty => _lanes.Count + _ready.Count == 0;

    public bool TryHoldBehind(CommandBatch batch)
    {
        if (_lanes.Count == 0 || !_lanes.TryGetValue(Lane.Of(batch), out var line)) return false;
        line.Add(new HeldBatch(batch));
        return true;
    }

    /// <summary>Returns false if the batch lacks no head, or if the workers are busy.</summary>
    public bool TryFetchHeads(CommandBatch batch)
    {
        ValueFetch? heads = null;
        new PagedStrings(context.Store, isNewest: false).AddColdHeads(batch, 0, ref heads);
        if (heads is null) return false;
        var held = new HeldBatch(batch) { Fetch = heads };
        if (heads.TryStart(held, context.Workers, context.Mailbox)) return _lanes.TryAdd(held.Lane, [held]);
        heads.Release();
        return false;
    }

    /// <summary>Returns false if the fetch is not one of these.</summary>
    public bool TryFinish(ValueFetch fetch)
    {
        if (!_lanes.TryGetValue(fetch.For!.Lane, out var line) || line[0] != fetch.For) return false;
        if (fetch.Failure is { } failure) context.Logger.Error(failure, "reading values from disk has failed");
        line.ForEach(_ready.Enqueue);
        context.Mailbox.Post(Wake.Instance);
        return _lanes.Remove(fetch.For.Lane);
    }

    /// <summary>These batches must go before any new one. The caller releases their fetches.</summary>
    public bool TryTakeReady([NotNullWhen(true)] out HeldBatch? held) => _ready.TryDequeue(out held);

    public void Close()
    {
        foreach (var held in _ready.Concat(_lanes.Values.SelectMany(static line => line)))
        {
            held.Fetch = null;
            held.Batch.RejectAsStopped();
        }

        _ready.Clear();
        _lanes.Clear();
    }
}
