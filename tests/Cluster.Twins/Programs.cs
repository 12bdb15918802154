using Cluster.Twins.Documents;
using Cluster.Twins.Documents.Pairs;
using Cluster.Twins.EntityFramework;
using Cluster.Twins.EntityFramework.Rules;
using Cluster.Twins.Feeds;
using Cluster.Twins.Journal;
using Cluster.Twins.Redis;
using Cluster.Twins.Sql;

namespace Cluster.Twins;

/// <param name="Seeds">How many seeds the short run takes.</param>
/// <param name="Peer">The command of its reference, if that is a server.</param>
internal sealed record SeededProgram(string Name, int Seeds, Func<Run, Task> RunAsync, string? Peer = null)
{
    /// <summary>False if the last release lacks what the program is about.</summary>
    public bool IsInRelease { get; init; } = true;
}

internal static class Programs
{
    public static readonly SeededProgram[] All =
    [
        // Valkey 9 refuses other commands in a transaction than Redis, whose replies the cluster gives.
        new("redis.keys", 2, KeysProgram.RunAsync, "redis-server"),
        new("redis.types", 2, TypesProgram.RunAsync, TypesProgram.OtherPeer ?? "valkey-server"),
        new("redis.streams", 2, StreamsProgram.RunAsync, StreamsProgram.Peer) { IsInRelease = false },
        new("redis.json", 2, RedisJsonProgram.RunAsync) { IsInRelease = false },
        new("redis.costs", 1, RedisCosts.RunAsync),
        new("sql.calls", 2, RandomCalls.RunAsync),
        new("sql.readers", 1, ReadersProgram.RunAsync),
        new("sql.local", 2, RandomCalls.RunLocalAsync),
        new("sql.costs", 1, SqlCosts.RunAsync),
        new("sql.feed", 2, RowFeedProgram.RunAsync) { IsInRelease = false },
        new("ef.requests", 3, RequestsProgram.RunAsync),
        new("ef.local", 2, RequestsProgram.RunLocalAsync),
        new("ef.costs", 1, EntityFrameworkCosts.RunAsync),
        new("ef.rules", 2, RulesProgram.RunAsync, "postgres") { IsInRelease = false },
        new("ef.tenants", 1, TenantsProgram.RunAsync) { IsInRelease = false },
        new("journal.events", 1, EventsProgram.RunAsync),
        new("journal.costs", 1, JournalCosts.RunAsync),
        new("documents.costs", 2, DocumentCosts.RunAsync),
        new("documents.json", 2, JsonProgram.RunAsync),
        new("documents.feed", 1, DocumentFeedProgram.RunAsync) { IsInRelease = false },
        new("documents.shop", 1, ShopProgram.RunAsync),
        new("documents.invoices", 2, InvoicesProgram.RunAsync),
        new("documents.classes", 12, ClassesProgram.RunAsync),
        new("documents.indexes", 2, IndexesProgram.RunAsync),
        new("documents.pairs", 2, PairsProgram.RunAsync),
    ];
}
