using Akka.Actor;
using Akka.Persistence;

namespace Cluster.Scenarios.Corpus.Shared;

/// <summary>Persists texts. The corpus's writer compiles this folder against each release, so both sides read alike.</summary>
internal static class Notebook
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Gives the orders to one actor, and returns the last sequence number and the notes that another recovers.</summary>
    /// <param name="orders">Each is "snapshot", "delete" for the first event, or an event.</param>
    public static async Task<string> RunAsync(ActorSystem system, string id, params object[] orders)
    {
        await AskAsync(system, id, orders);
        return await AskAsync(system, id, ["read"]);
    }

    private static async Task<string> AskAsync(ActorSystem system, string id, object[] orders)
    {
        var notebook = system.ActorOf(Props.Create(() => new NotebookActor(id)));
        string state = "";
        foreach (object order in orders) state = await notebook.Ask<string>(order, Patience);
        await notebook.GracefulStop(Patience);
        return state;
    }
}

internal sealed class NotebookActor : ReceivePersistentActor
{
    private string _notes = "";
    private IActorRef _asker = ActorRefs.Nobody;

    public NotebookActor(string id)
    {
        PersistenceId = id;
        Recover<SnapshotOffer>(offer => _notes = $"[{offer.Snapshot}]");
        Recover<string>(note => _notes += $" {note}");
        Command<SaveSnapshotSuccess>(_ => Reply());
        Command<DeleteMessagesSuccess>(_ => Reply());
        CommandAny(Obey);
    }

    public override string PersistenceId { get; }

    private void Obey(object order)
    {
        _asker = Sender;
        if (order is "read") Reply();
        else if (order is "snapshot") SaveSnapshot($"snapshot at {LastSequenceNr}");
        else if (order is "delete") DeleteMessages(1);
        else Persist(order, _ => Reply());
    }

    private void Reply() => _asker.Tell($"{LastSequenceNr}:{_notes}");
}
