using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Reads;

/// <summary>Keeps the <see cref="DirectReader"/> of the shard's queue in step with the replica.</summary>
/// <remarks>
/// Invariant: it runs before each of the core's effects. So readers lose their confirmation before any message leaves that could let
/// another replica lead, such as a vote, a TimeoutNow or a configuration.
/// </remarks>
internal sealed class DirectReadGate(ReplicaContext context, ShardServices services, Freshness freshness, MoveGate move)
{
    private readonly ShardQueue? _queue = services.QueueOf(context.Shard);
    private readonly Leadership _leadership = context.Leadership;
    private readonly RoundKeeper? _rounds = services.QueueOf(context.Shard) is { } own ? new(context, services, own) : null;

    /// <summary>Null while the core must ask the voters itself.</summary>
    public ReadRounds? Rounds => _queue?.Rounds;

    public void Review()
    {
        if (_queue is null) return;
        ReviewReader(_queue);
        _rounds!.Review();
    }

    public void Close() => _rounds?.Close();

    private void ReviewReader(ShardQueue queue)
    {
        if (_leadership.IsFenced || !freshness.IsComplete || services.Clocks is { IsAgreed: false }
            || !move.ServesCommitted || (_leadership.IsLeading && !move.Serves))
        {
            queue.Reader = null;
            return;
        }

        var term = _leadership.CanAppend && context.Core.Term == _leadership.Term ? _leadership.Term : Term.None;
        if (queue.Reader is not { } reader || reader.Term != term)
        {
            var cell = context.Cell;
            reader = new DirectReader(services.Router, services.Hybrid, services.Time, context.Store, cell.Counters, cell.Traffic, term)
            {
                RenewalMicros = context.Core.Settings.RenewalMicros,
            };
            queue.Reader = reader;
        }

        if (!term.IsNone) reader.ConfirmedUntil = context.Core.ConfirmedUntil;
    }
}
