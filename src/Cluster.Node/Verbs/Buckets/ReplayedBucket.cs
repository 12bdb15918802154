using Cluster.Buckets;
using Cluster.Buckets.Documents;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Buckets;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>Takes a temporary bucket through its transactions. The file gets whole entries, and their steps stay in memory.</summary>
internal sealed class ReplayedBucket : IReplay, IDisposable
{
    private readonly Bucket _bucket;
    private readonly string _name;
    private StoredState _committed;

    public ReplayedBucket(Bucket bucket, string name)
    {
        _bucket = bucket;
        _name = name;
        _committed = bucket.OpenState();
        State = _committed;
    }

    /// <summary>Valid until the next transaction.</summary>
    public StoredState State { get; private set; }

    /// <summary>The transactions of a later bucket with the same name are not applied.</summary>
    public bool WasDeleted { get; private set; }

    /// <summary>If set, it gets the states before and after each further transaction, and its time.</summary>
    public Action<StoredState, StoredState, DateTimeOffset>? Watcher { get; set; }

    public void Apply(ArchivedEntry entry, int first, int count)
    {
        if (WasDeleted) return;
        for (int transaction = first; transaction < first + count; transaction++)
        {
            var previous = State;
            bool isStep = transaction < entry.Steps.Count;
            using var replaced = isStep ? null : Commit(entry);
            State = isStep ? previous.After(entry.Steps[transaction]) : _committed;
            Watcher?.Invoke(previous, State, entry.Descriptor.Time);
        }
    }

    public void Clear() => WasDeleted = true;

    public void Dispose() => _committed.Dispose();

    /// <summary>Returns the commit before it.</summary>
    private StoredState Commit(ArchivedEntry entry)
    {
        entry.Content.Position = 0;
        foreach (byte[] batch in BucketLog.Read(entry.Content, entry.Descriptor, BucketLog.NameOf(_name)))
            _bucket.ApplyReplicationBatch(batch);
        var replaced = _committed;
        _committed = _bucket.OpenState();
        return replaced;
    }
}
