using System.Text;
using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;

namespace Cluster.Server.Tests.Sqlite.Sql;

/// <summary>A writer on a real shard. Calls that follow each other get the same connection.</summary>
internal sealed class ServedDatabase : IAsyncDisposable
{
    private readonly LiveShards _shards = new(1);

    public ObservedKeys Keys { get; private set; } = null!;

    public TestDatabase Node { get; private set; } = null!;

    public DatabaseWriter Writer { get; private set; } = null!;

    /// <summary>What a slot follows, from the next <see cref="ClusterDatabase.StartListingAsync"/> on.</summary>
    public SlotSource? Source { get; set; }

    public static async Task<ServedDatabase> StartAsync(TimeSpan? replicaInterval = null)
    {
        var served = new ServedDatabase();
        var router = served._shards.Backend.Router;
        var limits = SqlLimits.Default with
        {
            Wait = TestDatabase.Patience, IdleTransaction = TestDatabase.Patience, IdleStream = TestDatabase.Patience,
        };
        served.Keys = new(router);
        served.Node = new(
            new PageLog(served.Keys, DatabaseContext.LogOf(router, "app").Name), TestDatabase.OnRequest with { Limits = limits },
            replicaInterval: replicaInterval, demand: new(() => Task.FromResult(served.Source)));
        served.Writer = await served.Node.TakeOverAsync();
        return served;
    }

    /// <summary>A request whose parameter @a has that text.</summary>
    public static string WithText(string sql, string value, bool isDecimal = false) => JsonSerializer.Serialize(new
    {
        type = "execute",
        stmt = new { sql, named_args = new[] { new { name = "a", value = new { type = "text", value }, is_decimal = isDecimal } } },
    });

    /// <inheritdoc cref="Hrana.Summary"/>
    public async Task<string> RunAsync(params string[] requests) =>
        (await CallAsync(Hrana.Body(null, [.. requests, Hrana.Close]))).Summary();

    public async Task<JsonElement> CallAsync(string body, bool mayWrite = true, CancellationToken aborted = default)
    {
        using var memory = new MemoryLease(MemoryBudget.OfProcess);
        var call = new SqlCall(Guid.NewGuid(), new SqlUser("user", mayWrite), Encoding.UTF8.GetBytes(body));
        return JsonElement.Parse((await Writer.Sql.RunAsync(call, memory, aborted)).Json.Span);
    }

    public async ValueTask DisposeAsync()
    {
        await Node.DisposeAsync();
        await _shards.DisposeAsync();
    }
}
