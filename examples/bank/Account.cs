using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Bank;

internal abstract record AccountCommand(string Id);

internal sealed record Deposit(string Id, long Amount) : AccountCommand(Id);

internal sealed record GetStatement(string Id) : AccountCommand(Id);

internal sealed record Deposited(long Amount);

internal sealed record Receipt(long Number);

internal sealed record Statement(long[] Deposits);

/// <summary>A sharded entity. It recovers on whichever instance its shard moves to.</summary>
internal sealed class Account : ReceivePersistentActor
{
    public static readonly IMessageExtractor Extractor = HashCodeMessageExtractor.Create(12, message => (message as AccountCommand)?.Id);

    public Account(string id)
    {
        PersistenceId = $"account-{id}";
        List<long> deposits = [];
        Recover<Deposited>(deposited => deposits.Add(deposited.Amount));
        Command<GetStatement>(_ => Sender.Tell(new Statement([.. deposits])));
        Command<Deposit>(deposit => Persist(new Deposited(deposit.Amount), deposited =>
        {
            deposits.Add(deposited.Amount);
            Sender.Tell(new Receipt(LastSequenceNr));
        }));
    }

    public override string PersistenceId { get; }
}

internal sealed class Tagger : IWriteEventAdapter
{
    public const string Deposits = "deposits";

    public string Manifest(object evt) => "";

    public object ToJournal(object evt) => new Tagged(evt, [Deposits]);
}
