using Akka.Actor;
using Akka.Persistence;

namespace Service;

internal sealed record Ship;

internal sealed record IsShipped;

internal sealed record Shipped;

/// <summary>A persistent actor that lives for one request. The journal refuses a second writer of the same order.</summary>
internal sealed class Delivery : ReceivePersistentActor
{
    private bool _isShipped;

    public Delivery(string order)
    {
        PersistenceId = $"delivery-{order}";
        Recover<Shipped>(_ => _isShipped = true);
        Command<IsShipped>(_ => Reply(_isShipped));
        Command<Ship>(_ =>
        {
            if (_isShipped) Reply(true);
            else Persist(new Shipped(), _ => Reply(true));
        });
    }

    public override string PersistenceId { get; }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Sender.Tell(new Status.Failure(cause));

    private void Reply(bool isShipped)
    {
        Sender.Tell(isShipped);
        Context.Stop(Self);
    }
}

internal static class Deliveries
{
    public static Task<bool> AskAsync(ActorSystem actors, string order, object request) =>
        actors.ActorOf(Props.Create<Delivery>(order)).Ask<bool>(request, TimeSpan.FromMinutes(1));
}
