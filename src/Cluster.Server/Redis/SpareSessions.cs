using Cluster.Shards.Batches.Sessions;

namespace Cluster.Server.Redis;

/// <summary>
/// The sessions of closed connections, which new ones continue. Every replica keeps a session for ten minutes, and every merge writes it.
/// Clients that connect for each request would otherwise fill that table. Thread-safe.
/// Invariant: a session is here only if all its batches have their outcome. To a shard, its next connection is the same one.
/// </summary>
internal sealed class SpareSessions(TimeProvider time)
{
    public const int CountMax = 4096;

    /// <summary>Far below the age at which a shard may have forgotten a session, and could not decide a retry of it.</summary>
    public static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Queue<Lease> _spare = new();

    public Lease Take()
    {
        lock (_gate)
        {
            while (_spare.TryDequeue(out var lease))
                if (IsYoung(lease)) return lease;
        }

        return new Lease(new ConnectionSession(), time.GetTimestamp());
    }

    public void Return(Lease lease)
    {
        lock (_gate)
            if (_spare.Count < CountMax && IsYoung(lease)) _spare.Enqueue(lease);
    }

    private bool IsYoung(Lease lease) => time.GetElapsedTime(lease.CreatedAt) < AgeMax;

    public readonly record struct Lease(ConnectionSession Session, long CreatedAt);
}
