using Akka.Actor;
using Akka.Persistence.Query;

namespace Akka.Persistence.Replicated;

internal sealed class ReadJournalProvider(ExtendedActorSystem system) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new ReplicatedReadJournal(system);
}
