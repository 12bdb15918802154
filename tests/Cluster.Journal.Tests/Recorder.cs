namespace Cluster.Journal.Tests;

/// <summary>A persistent actor that does what a test says, and answers with the outcome.</summary>
internal sealed class Recorder : ReceivePersistentActor
{
    private readonly TaskCompletionSource<Handle> _recovered;
    private IActorRef _asker = ActorRefs.Nobody;

    public Recorder(string id, Recovery recovery, string plugin, TaskCompletionSource<Handle> recovered)
    {
        (PersistenceId, Recovery, _recovered) = (id, recovery, recovered);
        if (plugin != "") (JournalPluginId, SnapshotPluginId) = (plugin + ".journal", plugin + ".snapshot-store");
        var handle = new Handle(Self, [], null, 0);
        Recover<SnapshotOffer>(offer => handle = handle with { Snapshot = offer.Snapshot });
        Recover<RecoveryCompleted>(_ => recovered.SetResult(handle with { Highest = LastSequenceNr }));
        RecoverAny(handle.Events.Add);
        Command<Action<Recorder>>(action =>
        {
            _asker = Sender;
            action(this);
        });
        CommandAny(outcome => _asker.Tell(outcome));
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery { get; }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => _recovered.SetException(reason);

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _asker.Tell(new Status.Failure(cause));

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _asker.Tell(false);

    internal sealed record Handle(IActorRef Actor, List<object> Events, object? Snapshot, long Highest)
    {
        public Task<T> DoAsync<T>(Action<Recorder> action) => Actor.Ask<T>(action, Client.Patience);

        /// <summary>False if the events are rejected.</summary>
        public Task<bool> PersistAsync(params object[] events) => DoAsync<bool>(actor =>
        {
            var asker = actor._asker;
            actor.PersistAll(events, _ => { });
            actor.DeferAsync(true, stored => asker.Tell(stored));
        });

        public Task SaveAsync(object snapshot) => DoAsync<SaveSnapshotSuccess>(actor => actor.SaveSnapshot(snapshot));

        public Task DeleteAsync(long last) => DoAsync<DeleteMessagesSuccess>(actor => actor.DeleteMessages(last));
    }
}
