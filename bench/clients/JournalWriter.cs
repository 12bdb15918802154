using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Replicated;

namespace Cluster.Bench.Clients;

internal sealed class JournalWriter(string nodes) : Writer("journal")
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ActorSystem _system = ActorSystem.Create("bench", ConfigurationFactory.ParseString($"""
        akka.loglevel = off
        akka.persistence.replicated.tls = {(Environment.GetEnvironmentVariable("BENCH_AUTHORITY") is null ? "off" : "on")}
        akka.persistence.replicated.endpoints = ["{nodes.Replace(",", "\",\"", StringComparison.Ordinal)}"]
        """).WithFallback(ReplicatedPersistence.DefaultConfiguration()));

    private IActorRef? _actor;

    /// <summary>An actor whose write fails stops, so the next call makes a new one.</summary>
    protected override async Task AddAsync(int number)
    {
        var actor = _actor ?? _system.ActorOf<Numbers>();
        _actor = null;
        await actor.Ask<int>(number, Patience);
        _actor = actor;
    }

    protected override async Task<IEnumerable<int>> ReadAsync() => await _system.ActorOf<Numbers>().Ask<List<int>>("recovered", Patience);

    internal sealed class Numbers : ReceivePersistentActor
    {
        public Numbers()
        {
            List<int> recovered = [];
            Recover<int>(recovered.Add);
            Command<int>(number => Persist(number, stored => Sender.Tell(stored)));
            Command<string>(_ => Sender.Tell(recovered));
        }

        public override string PersistenceId => "numbers";
    }
}
