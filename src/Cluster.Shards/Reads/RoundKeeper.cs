using Cluster.Replication.Rounds;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Reads;

/// <summary>Keeps the published term and the <see cref="ReadRounds"/> of the shard's queue in step with the replica.</summary>
/// <remarks>
/// Invariant: it runs before each of the core's effects. So a term is withdrawn before a vote in a later one is saved or sent (R28), and
/// rounds are closed before any other replica can learn of a new configuration.
/// </remarks>
internal sealed class RoundKeeper(ReplicaContext context, ShardServices services, ShardQueue queue)
{
    private readonly ReplicaCore _core = context.Core;
    private (DirectReader? Reader, Configuration? Voters) _served;
    private ShardTicker.Entry? _ticks;

    public void Review()
    {
        var (term, incarnation) = _core.Standing;
        var published = queue.Published;
        if (published.Term != term || published.Incarnation != incarnation) queue.Published = new PublishedTerm(term, incarnation);

        var reader = queue.Reader is { Term.IsNone: false } leading ? leading : null;
        var voters = reader is null ? null : _core.VotersToAsk;
        if (voters is null || (_served.Voters is null && !context.Allows(Feature.LinkRounds))) (reader, voters) = (null, null);
        if (reader == _served.Reader && ReferenceEquals(voters, _served.Voters)) return;
        EndRounds();
        _served = (reader, voters);
        if (reader is not null) BeginRounds(reader, voters!);
    }

    public void Close()
    {
        if (_ticks is not null) services.Ticker.Remove(_ticks);
    }

    private void BeginRounds(DirectReader reader, Configuration voters)
    {
        var ticks = _ticks ??= services.Ticker.Add(Tick);
        var tally = new RoundTally(services.NextSeed(), context.Self, reader.Term, voters, _core.Settings);
        queue.Rounds = new ReadRounds(queue, reader, tally, context.Peers, context.Mailbox, time => ticks.DueAt = time);
    }

    private void EndRounds()
    {
        if (queue.Rounds is null) return;
        queue.CloseRounds();
        // The shard's own tickets would otherwise wait until they are overdue.
        _core.AskAllVoters(context.Clock.Now);
    }

    /// <summary>Runs on the ticker's thread.</summary>
    private void Tick(ShardTicker.Entry ticks)
    {
        ticks.Taken();
        ticks.DueAt = long.MaxValue;
        queue.Rounds?.Tick(context.Clock.Now);
    }
}
