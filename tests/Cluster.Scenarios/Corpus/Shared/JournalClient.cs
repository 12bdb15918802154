using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated;
using Akka.Streams.Dsl;

namespace Cluster.Scenarios.Corpus.Shared;

/// <summary>An application of the cluster's journal.</summary>
internal static class JournalClient
{
    public const string Tag = "starred";

    /// <param name="authorityFile">Null without TLS.</param>
    public static ActorSystem Connect(int port, string user, string password, string? authorityFile)
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence.replicated {
              endpoints = ["127.0.0.1:{{port}}"]
              user = "{{user}}"
              password = "{{password}}"
              tls = {{(authorityFile is null ? "off" : "on")}}
              tls-authority = "{{authorityFile}}"
            }
            """);
        return ActorSystem.Create("corpus", config.WithFallback(ReplicatedPersistence.DefaultConfiguration()));
    }

    /// <summary>The events with the tag. Projections store their offsets, so those must not change.</summary>
    public static async Task<string[]> TaggedAsync(ActorSystem system)
    {
        var queries = system.ReadJournalFor<ReplicatedReadJournal>(ReplicatedReadJournal.Identifier);
        var events = await queries.CurrentEventsByTag(Tag, Offset.NoOffset()).RunWith(Sink.Seq<EventEnvelope>(), system);
        return [.. events.Select(found => $"{((Sequence)found.Offset).Value} {found.PersistenceId} {found.SequenceNr} {found.Event}")];
    }
}
