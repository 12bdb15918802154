namespace Cluster.Storage.Log.Writing;

/// <summary>
/// Passes batches from the owner to the writer. A batch stays open across bursts until the writer takes it, so the longer a sync takes, the
/// more records share the next one. Locks once per burst and per round, never per record.
/// </summary>
internal sealed class BatchQueue
{
    private const int SpareMax = 16;

    private readonly Lock _gate = new();
    private readonly Queue<WalBatch> _waiting = new();
    private readonly Stack<WalBatch> _spare = new();

    /// <summary>Owner only.</summary>
    public WalBatch Rent()
    {
        lock (_gate)
            return _spare.TryPop(out var spare) ? spare : new WalBatch();
    }

    /// <summary>Recycles a written batch. Its state stays Taken until it is reused. Writer only.</summary>
    public void Return(WalBatch batch)
    {
        batch.Forget();
        lock (_gate)
        {
            if (_spare.Count < SpareMax)
                _spare.Push(batch);
        }
    }

    public void Add(WalBatch batch)
    {
        lock (_gate)
            _waiting.Enqueue(batch);
    }

    /// <summary>Resumes filling an offered batch. Returns false if the writer has taken it. Owner only.</summary>
    public bool TryReopen(WalBatch batch)
    {
        lock (_gate)
        {
            if (batch.State != WalBatch.Stage.Offered)
                return false;
            batch.State = WalBatch.Stage.Filling;
            return true;
        }
    }

    public void Offer(WalBatch batch) => Set(batch, WalBatch.Stage.Offered);

    public void Close(WalBatch batch) => Set(batch, WalBatch.Stage.Closed);

    /// <summary>Takes all complete batches, in order. Writer only.</summary>
    public void TakeAll(List<WalBatch> into)
    {
        lock (_gate)
        {
            while (_waiting.TryPeek(out var batch) && batch!.State is WalBatch.Stage.Offered or WalBatch.Stage.Closed)
            {
                _waiting.Dequeue();
                batch.State = WalBatch.Stage.Taken;
                into.Add(batch);
            }
        }
    }

    private void Set(WalBatch batch, WalBatch.Stage state)
    {
        lock (_gate)
            batch.State = state;
    }
}
