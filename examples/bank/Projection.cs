using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated;
using Akka.Streams.Dsl;

namespace Bank;

internal sealed record GetTotals;

internal sealed record Totals(long Deposits, long Sum, long Offset);

/// <summary>A singleton that adds up the deposits of all accounts. It saves its offset with the sums, so each counts once.</summary>
internal sealed class Projection : ReceivePersistentActor
{
    private readonly ILogger _log;
    private Totals _totals = new(0, 0, 0);

    public Projection(ILogger<Projection> log)
    {
        _log = log;
        _log.LogInformation("The projection starts at {Time:O}", DateTime.UtcNow);
        Recover<SnapshotOffer>(offer => _totals = (Totals)offer.Snapshot);
        Recover<RecoveryCompleted>(_ => Follow());
        Command<GetTotals>(_ => Sender.Tell(_totals));
        Command<EventEnvelope>(Add);
        Command<SaveSnapshotSuccess>(_ => { });
        Command<Status.Success>(_ => Sender.Tell(Done.Instance));
        Command<Status.Failure>(failure =>
        {
            _log.LogWarning(failure.Cause, "The query has failed, and starts again");
            Follow();
        });
    }

    public override string PersistenceId => "totals";

    protected override void PostStop()
    {
        _log.LogInformation("The projection stops at {Time:O}", DateTime.UtcNow);
        base.PostStop();
    }

    private void Follow() => Context.System.ReadJournalFor<ReplicatedReadJournal>(ReplicatedReadJournal.Identifier)
        .EventsByTag(Tagger.Deposits, Offset.Sequence(_totals.Offset))
        .InitialDelay(TimeSpan.FromMilliseconds(100))
        .RunWith(Sink.ActorRefWithAck<EventEnvelope>(Self, new Status.Success(null), Done.Instance, PoisonPill.Instance), Context.System);

    private void Add(EventEnvelope envelope)
    {
        _totals = new Totals(_totals.Deposits + 1, _totals.Sum + ((Deposited)envelope.Event).Amount, ((Sequence)envelope.Offset).Value);
        if (_totals.Deposits % 100 == 0) SaveSnapshot(_totals);
        Sender.Tell(Done.Instance);
    }
}
