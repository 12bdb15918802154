using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Cluster.Persistence;

var config = ConfigurationFactory.ParseString("akka.loglevel = WARNING").WithFallback(DurablePersistence.InFolder("data"));
var system = ActorSystem.Create("app", config);
var counter = system.ActorOf(Props.Create<VisitCounter>());
Console.WriteLine($"visits: {await counter.Ask<int>(new Visit("/home"), TimeSpan.FromSeconds(30))}");
await system.Terminate();

internal sealed record Visit(string Page);

internal sealed class VisitCounter : ReceivePersistentActor
{
    private int _visits;

    public VisitCounter()
    {
        Recover<Visit>(_ => _visits++);
        Command<Visit>(visit => Persist(visit, _ => Sender.Tell(++_visits)));
    }

    public override string PersistenceId => "visits";
}
