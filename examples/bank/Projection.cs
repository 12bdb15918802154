using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Bank;

internal sealed record GetTotals;

internal sealed record Totals(long Deposits, long Sum, long Offset);

/// <summary>A singleton that adds up the deposits of all accounts. It saves its offset with the sums, so each counts once.</summary>
internal sealed class Projection : ReceivePersistentActor
{
    /// <summary>A restart ends the query, but keeps the mailbox. So each message names its query.</summary>
    private readonly SharedKillSwitch _query = KillSwitches.Shared("deposits");
    private readonly ILogger _log;
    private Totals _totals = new(0, 0, 0);

    public Projection(ILogger<Projection> log)
    {
        _log = log;
        _log.LogInformation("The projection starts at {Time:O}", DateTime.UtcNow);
        Recover<SnapshotOffer>(offer => _totals = (Totals)offer.Snapshot);
        Recover<RecoveryCompleted>(_ => Follow());
        Command<GetTotals>(_ => Sender.Tell(_totals));
        Command<Delivered>(Add);
        Command<SaveSnapshotSuccess>(_ => { });
        Command<Status.Success>(_ => Sender.Tell(Done.Instance));
        Command<Ended>(end =>
        {
            if (end.Query != _query) return;
            _log.LogWarning(end.Cause, "The query has failed, and starts again");
            Follow();
        });
    }

    public override string PersistenceId => "totals";

    protected override void PostStop()
    {
        _log.LogInformation("The projection stops at {Time:O}", DateTime.UtcNow);
        _query.Shutdown();
        base.PostStop();
    }

    private void Follow()
    {
        var sink = Sink.ActorRefWithAck<Delivered>(
            Self, new Status.Success(null), Done.Instance, new Ended(_query, null), cause => new Ended(_query, cause));
        Context.System.ReadJournalFor<ReplicatedReadJournal>(ReplicatedReadJournal.Identifier)
            .EventsByTag(Tagger.Deposits, Offset.Sequence(_totals.Offset))
            .InitialDelay(TimeSpan.FromMilliseconds(100))
            .Via(_query.Flow<EventEnvelope>())
            .Select(envelope => new Delivered(_query, (Deposited)envelope.Event, ((Sequence)envelope.Offset).Value))
            .RunWith(sink, Context.System);
    }

    private void Add(Delivered one)
    {
        Sender.Tell(Done.Instance);
        if (one.Query != _query) return;
        _totals = new Totals(_totals.Deposits + 1, _totals.Sum + one.Event.Amount, one.Offset);
        if (_totals.Deposits % 100 == 0) SaveSnapshot(_totals);
    }

    private sealed record Delivered(SharedKillSwitch Query, Deposited Event, long Offset);

    private sealed record Ended(SharedKillSwitch Query, Exception? Cause);
}
