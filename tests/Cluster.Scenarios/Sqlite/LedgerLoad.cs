using System.Collections.Concurrent;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Sqlite;

internal readonly record struct AcknowledgedRow(long Id);

/// <summary>An application beside each node. It sends rows to its node, and notes the acknowledged ones.</summary>
internal sealed class LedgerLoad : IAsyncDisposable
{
    /// <summary>Each row also changes a second table, so a reader can detect half a transaction.</summary>
    public const string Schema = """
        CREATE TABLE IF NOT EXISTS ledger(id INTEGER PRIMARY KEY, body);
        CREATE TABLE IF NOT EXISTS total AS SELECT 0 AS n;
        CREATE TRIGGER IF NOT EXISTS tally AFTER INSERT ON ledger BEGIN UPDATE total SET n = n + 1; END;
        """;

    private readonly ConcurrentQueue<AcknowledgedRow> _acknowledged = [];
    private readonly Task _running;
    private volatile bool _stopped;
    private long _lastId;

    /// <param name="pace">The time between two rows of all nodes together.</param>
    public LedgerLoad(Member[] nodes, TimeSpan? pace = null)
    {
        var interval = nodes.Length * (pace ?? TimeSpan.FromMilliseconds(20));
        _running = Task.WhenAll(nodes.Select(node => Task.Run(() => RunAsync(node, interval))));
    }

    public AcknowledgedRow[] Acknowledged => [.. _acknowledged];

    public static void AssertConsistent(SqliteFile file) =>
        Assert.Equal("0", file.Run("SELECT n - (SELECT count(*) FROM ledger) FROM total"));

    public static void AssertHas(string path, IEnumerable<long> ids) => Assert.Null(SqliteFile.Query(path, MissingOf(ids)));

    /// <summary>A query whose value is null if the ledger has all those rows.</summary>
    public static string MissingOf(IEnumerable<long> ids) =>
        $"SELECT group_concat(value) FROM json_each('[{string.Join(',', ids)}]') WHERE value NOT IN (SELECT id FROM ledger)";

    public async ValueTask DisposeAsync()
    {
        _stopped = true;
        await _running;
    }

    private async Task RunAsync(Member node, TimeSpan interval)
    {
        using var pace = new PeriodicTimer(interval);
        while (!_stopped && await pace.WaitForNextTickAsync())
        {
            try
            {
                long id = Interlocked.Increment(ref _lastId);
                await SqliteApi.RunAsync(node, $"INSERT INTO ledger VALUES({id}, randomblob({(id % 200 == 0 ? 1_200_000 : 200)}))");
                _acknowledged.Enqueue(new AcknowledgedRow(id));
            }
            catch (Exception e) when (e is HttpRequestException or IOException or TaskCanceledException or SocketException)
            {
                // The node is down, or has found no writer. The row is not acknowledged.
            }
        }
    }
}
