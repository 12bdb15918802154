using Cluster.Shards.PageLogs;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// The resting batons that this writer has seen last, and those with which earlier writers have committed last. A client that shows one
/// again has missed a reply, and would repeat a write or continue outside its transaction. Thread-safe.
/// Invariant: the log has a baton before its call's reply leaves, if that call has committed or has left a transaction open. A sync's
/// note names the first kind, and the stored list the second.
/// </summary>
/// <param name="start">The head at which the lease began.</param>
internal sealed class UsedBatons(PageLog log, PageLogHead start, CancellationToken lifetime)
{
    private const int InheritedSyncsMax = 1 << 14, NotesPerRead = 64, BegunMax = 256;

    private readonly Lock _gate = new();
    private readonly RecentSet<Guid> _used = new();

    /// <summary>The ids of those that have begun a transaction whose next baton nobody has shown yet, oldest first.</summary>
    private readonly List<long> _begun = [];
    private Task? _inheriting;

    /// <summary>Its name among the receipts. No call has such an id.</summary>
    public static Guid ReceiptOf(long id) => new(0, 0, 0, BitConverter.GetBytes(id));

    /// <summary>The first call reads the log, so a database without such clients pays nothing.</summary>
    public async ValueTask<bool> TryAddAsync(Guid baton, CancellationToken cancellation)
    {
        Task inheriting;
        lock (_gate) inheriting = _inheriting is null or { IsFaulted: true } ? _inheriting = Task.Run(InheritAsync, lifetime) : _inheriting;
        await inheriting.WaitAsync(cancellation).ConfigureAwait(false);
        return TryAdd(baton);
    }

    public void AddBegun(long id)
    {
        lock (_gate)
        {
            if (_begun.Count == BegunMax) _begun.RemoveAt(0);
            _begun.Add(id);
        }
    }

    /// <summary>Its client has shown that it got the reply.</summary>
    public void RemoveBegun(long id)
    {
        lock (_gate) _begun.Remove(id);
    }

    public long[] ListBegun()
    {
        lock (_gate) return [.. _begun];
    }

    /// <summary>For a call that has changed nothing, and is made again.</summary>
    public void Remove(Guid baton)
    {
        lock (_gate) _used.Remove(baton);
    }

    private bool TryAdd(Guid baton)
    {
        lock (_gate) return _used.Add(baton);
    }

    private async Task InheritAsync()
    {
        for (long done = Math.Max(start.Levels[0].Start, start.Position - InheritedSyncsMax); done < start.Position; done += NotesPerRead)
        {
            int count = (int)Math.Min(NotesPerRead, start.Position - done);
            var notes = await log.ReadNotesAsync(done + 1, count, lifetime).ConfigureAwait(false);
            foreach (var receipt in notes.OfType<byte[]>().SelectMany(Receipts.Read))
                if (receipt.Call.Version == 0) TryAdd(receipt.Call);
        }

        foreach (long id in await log.ReadBatonsAsync(lifetime).ConfigureAwait(false))
        {
            TryAdd(ReceiptOf(id));
            AddBegun(id);
        }
    }
}
