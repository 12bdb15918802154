using Akka.Actor;
using Akka.Persistence;

namespace FailoverTests;

/// <summary>Adds each amount that it is sent, and replies with the balance.</summary>
public sealed class Account : ReceivePersistentActor
{
    private int _balance;

    public Account(string id)
    {
        PersistenceId = id;
        Recover<int>(amount => _balance += amount);
        Command<int>(amount => Persist(amount, _ => Sender.Tell(_balance += amount)));
    }

    public override string PersistenceId { get; }
}
