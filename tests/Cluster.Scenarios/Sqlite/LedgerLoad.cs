using System.Collections.Concurrent;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Sqlite;

internal readonly record struct AcknowledgedRow(long Id, long Generation);

/// <summary>An application beside each node. It writes rows while its node is the writer and notes the acknowledged ones.</summary>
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

    public LedgerLoad(Member[] nodes, TimeSpan? pace = null) =>
        _running = Task.WhenAll(nodes.Select(node => Task.Run(() => RunAsync(node, pace ?? TimeSpan.FromMilliseconds(20)))));

    public AcknowledgedRow[] Acknowledged => [.. _acknowledged];

    public static void AssertConsistent(SqliteFile file) =>
        Assert.Equal("0", file.Run("SELECT n - (SELECT count(*) FROM ledger) FROM total"));

    public static void AssertHas(string path, IEnumerable<long> ids) => Assert.Null(SqliteFile.Query(
        path, $"SELECT group_concat(value) FROM json_each('[{string.Join(',', ids)}]') WHERE value NOT IN (SELECT id FROM ledger)"));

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
                if (await SqliteApi.FindWriterAsync([node]) is not { } writer) continue;
                using var file = new SqliteFile(writer.Path);
                while (!_stopped && await pace.WaitForNextTickAsync())
                {
                    long id = Interlocked.Increment(ref _lastId);
                    file.Run($"INSERT INTO ledger VALUES({id}, randomblob({(id % 200 == 0 ? 1_200_000 : 200)}))");
                    if (await SqliteApi.SyncAsync(writer) is null) break;
                    _acknowledged.Enqueue(new AcknowledgedRow(id, writer.Generation));
                }
            }
            catch (Exception e) when (e is HttpRequestException or IOException or TaskCanceledException or SocketException)
            {
                // The node is down or deposed. The row is not acknowledged.
            }
        }
    }
}
