using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Replicated;
using Akka.Persistence.Sql;

namespace Cluster.Twins.Journal;

/// <summary>Two ActorSystems. Each has the replicated plugins, and Akka.Persistence.Sql on a SQLite file.</summary>
internal sealed class Instances(Servers servers, string name, string file) : IAsyncDisposable
{
    public ActorSystem[] Systems { get; } = [Start(servers, name, file, 0), Start(servers, name, file, 1)];

    public async ValueTask DisposeAsync() => await Task.WhenAll(Systems.Select(system => system.Terminate()));

    private static ActorSystem Start(Servers servers, string name, string file, int instance)
    {
        string sql = $"""connection-string = "Data Source={file}", provider-name = "SQLite.MS", auto-initialize = true""";

        // With its replay filter, the reference leaves acknowledged events out of some recoveries.
        Config config = $$"""
            akka { loglevel = off, stdout-loglevel = off }
            akka.persistence.replicated {
              endpoints = [{{string.Join(", ", servers.From(instance).Select(node => $"\"{Servers.Host}:{node.RespPort}\""))}}]
              name = "{{name}}", user = {{Servers.User}}, password = "{{Servers.Password}}"
              separate = on, tls = on, tls-authority = "{{servers.Authority}}"
            }
            akka.persistence.journal.sql { {{sql}}, circuit-breaker.call-timeout = 90s, replay-filter.mode = off }
            akka.persistence.snapshot-store.sql { {{sql}}, circuit-breaker.call-timeout = 90s }
            akka.persistence.query.journal.sql {
              {{sql}}, write-plugin = akka.persistence.journal.sql, refresh-interval = 20ms, query-throttle-timeout = 90s
              journal-sequence-retrieval { query-delay = 20ms, max-tries = 1, ask-timeout = 90s }
            }
            """;
        return ActorSystem.Create(
            "bank", config.WithFallback(ReplicatedPersistence.DefaultConfiguration()).WithFallback(SqlPersistence.DefaultConfiguration));
    }
}
