using Cluster.Actors.Shards.Core;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>
/// Keeps the leader's core in step with its log. Parts append to the store without notifying anything: whatever lies after the
/// core's last LSN is announced. Invariant: the core gets no input that depends on the log's end while records are unannounced.
/// </summary>
internal sealed class LeaderLog(ReplicaContext context, ReplicaParking parking)
{
    private readonly ReplicaCore _core = context.Core;
    private readonly ShardStore _store = context.Store;

    /// <summary>One notice to the core and one flush request for everything appended since the last call.</summary>
    public void Announce(long now)
    {
        if (!_core.IsLeading || _store.LastLsn <= _core.Last) return;
        parking.NoteWork(now);
        _core.LeaderAppended(_store.LastLsn, now);
        _store.RequestFlush();
    }

    /// <summary>For records that no client asked for. The shard may park again as soon as they are committed.</summary>
    public void AnnounceHousekeeping(long now)
    {
        long activeAt = parking.ActiveAt;
        Announce(now);
        parking.NoteActivity(activeAt);
    }

    public void OpenTerm(Term term, ShardClock clock, long now)
    {
        // A clock record opens a term as well as a no-op does.
        var lsn = clock.AppendIfDue(term) ?? _store.AppendNoOp(term, context.Stamp());
        _store.RequestFlush();
        _core.NoOpAppended(lsn, now);
    }

    public void AppendConfiguration(Term term, Configuration configuration, long now)
    {
        if (!_core.IsLeading || _core.Term != term) return;
        byte[] payload = new byte[ConfigurationCodec.Size(configuration)];
        ConfigurationCodec.Write(configuration, payload);
        var lsn = _store.AppendConfiguration(term, context.Stamp(), payload);
        _core.ConfigurationAppended(configuration.At(lsn));
        _core.LeaderAppended(lsn, now);
        _store.RequestFlush();
    }
}
