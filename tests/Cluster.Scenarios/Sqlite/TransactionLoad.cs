using System.Collections.Concurrent;
using System.Diagnostics;
using Cluster.Sqlite.Client;
using Xunit;

namespace Cluster.Scenarios.Sqlite;

/// <summary>Several lanes of the .NET provider insert rows into the database "app", each in a transaction of three requests.</summary>
internal sealed class TransactionLoad : IAsyncDisposable
{
    public const string Schema = "CREATE TABLE IF NOT EXISTS orders(id INTEGER);";

    private const int Lanes = 3;

    private readonly ConcurrentQueue<long> _acknowledged = [], _refused = [];
    private readonly ConcurrentQueue<TimeSpan> _pauses = [];
    private readonly string _connection;
    private readonly Task _running;
    private volatile bool _stopped;
    private long _lastId;

    public TransactionLoad(IEnumerable<int> ports)
    {
        _connection = $"Nodes={string.Join(',', ports.Select(port => $"127.0.0.1:{port}"))};Database=app;Local Reads=false";
        _running = Task.WhenAll(Enumerable.Range(0, Lanes).Select(_ => Task.Run(RunAsync)));
    }

    public int Acknowledged => _acknowledged.Count;

    public override string ToString() => $"{Acknowledged} acknowledged, {_refused.Count} refused, "
        + $"{_lastId - Acknowledged - _refused.Count} of unknown outcome; longest pause {_pauses.Max().TotalMilliseconds:F0} ms";

    /// <summary>Each acknowledged row is in the file once, and no refused one.</summary>
    public void Verify(string path)
    {
        long[] stored = [.. SqliteFile.Query(path, "SELECT group_concat(id) FROM orders")!.Split(',').Select(long.Parse)];
        Assert.Distinct(stored);
        Assert.Empty(_acknowledged.Except(stored));
        Assert.Empty(_refused.Intersect(stored));
    }

    public async ValueTask DisposeAsync()
    {
        _stopped = true;
        await _running;
    }

    private async Task RunAsync()
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        for (var pause = Stopwatch.StartNew(); !_stopped && await pace.WaitForNextTickAsync();)
        {
            long id = Interlocked.Increment(ref _lastId);
            try
            {
                await using var db = new ClusterSqliteConnection(_connection);
                await db.OpenAsync();
                await using var transaction = await db.BeginTransactionAsync();
                await using var insert = new ClusterSqliteCommand($"INSERT INTO orders VALUES({id})", db) { Transaction = transaction };
                await insert.ExecuteNonQueryAsync();
                await transaction.CommitAsync();
                _acknowledged.Enqueue(id);
                _pauses.Enqueue(pause.Elapsed);
                pause.Restart();
            }
            catch (ClusterSqliteException e) when (e.IsTransient || e.IsOutcomeUnknown)
            {
                if (e.IsTransient) _refused.Enqueue(id);
            }
        }
    }
}
