using Akka.Actor;
using Akka.Persistence;

namespace Cluster.Twins.Journal;

/// <summary>A persistent actor that does what it is told, and answers with what its plugins said.</summary>
internal sealed class Account : UntypedPersistentActor
{
    private readonly List<string> _recovered = [];
    private IActorRef _asker = ActorRefs.Nobody;
    private int _unconfirmed;

    public Account(string id, string plugin, Recovery recovery)
    {
        PersistenceId = id;
        Recovery = recovery;
        JournalPluginId = $"akka.persistence.journal.{plugin}";
        SnapshotPluginId = $"akka.persistence.snapshot-store.{plugin}";
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery { get; }

    protected override void OnRecover(object message) => _recovered.Add(message switch
    {
        SnapshotOffer offer => $"snapshot {offer.Metadata.SequenceNr} {offer.Snapshot}",
        RecoveryCompleted => $"highest {LastSequenceNr}",
        _ => $"{LastSequenceNr} {message}",
    });

    protected override void OnCommand(object message)
    {
        if (message is Order) _asker = Sender;
        switch (message)
        {
            case Order.Report:
                _asker.Tell(string.Join(", ", _recovered));
                break;
            case Order.Persist { Events: var events, IsAtomic: var isAtomic }:
                _unconfirmed = events.Length;
                if (isAtomic) PersistAll(events, _ => Confirm("persisted"));
                else Array.ForEach(events, next => PersistAsync(next, _ => Confirm("persisted")));
                break;
            case Order.Snapshot snapshot:
                SaveSnapshot(snapshot.State);
                break;
            case Order.DeleteEvents delete:
                DeleteMessages(Math.Max(1, LastSequenceNr - delete.Kept));
                break;
            case Order.DeleteSnapshots delete:
                DeleteSnapshots(new(Math.Max(1, LastSequenceNr - delete.Kept)));
                break;
            default:
                _asker.Tell(message.GetType().Name);
                break;
        }
    }

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => Confirm("rejected");

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _asker.Tell(new Status.Failure(cause));

    private void Confirm(string outcome)
    {
        if (--_unconfirmed == 0) _asker.Tell($"{outcome} up to {LastSequenceNr}");
    }
}

internal abstract record Order
{
    public sealed record Report : Order;

    public sealed record Persist(object[] Events, bool IsAtomic) : Order
    {
        public override string ToString() => $"{(IsAtomic ? "PersistAll" : "PersistAsync")} of {Events.Length}";
    }

    public sealed record Snapshot(Deposited State) : Order;

    public sealed record DeleteEvents(int Kept) : Order;

    public sealed record DeleteSnapshots(int Kept) : Order;
}

internal sealed record Deposited(int Amount, string Note)
{
    public override string ToString() => $"{Amount}/{Note.Length}";
}
