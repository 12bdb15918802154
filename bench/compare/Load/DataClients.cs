using System.Data.Common;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Replicated;
using Cluster.Buckets;
using Cluster.Sqlite.Client;
using JournalBench;

namespace Cluster.Bench.Compare.Load;

/// <summary>The product's own clients for SQL, documents and a journal, connected to one node over TLS.</summary>
internal sealed class DataClients : IDisposable
{
    private const int Stored = 100;

    private readonly string _sql;
    private readonly SocketsHttpHandler _handler;
    private readonly DocumentCollection<Item> _items;
    private readonly ActorSystem _system;
    private readonly List<IActorRef> _entities = [];
    private long _lastId;

    public DataClients(DnsEndPoint node, int httpPort, SslClientAuthenticationOptions tls, string certificateFile)
    {
        string url = $"https://{node.Host}:{httpPort}";
        _sql = $"Nodes={url};Database=bench;Create=true;Local Reads=false;Root Certificate=\"{certificateFile}\"";
        _handler = new SocketsHttpHandler { UseProxy = false, SslOptions = tls };
        _items = DocumentStore.Connect(url, "bench", new() { Handler = _handler }).Collection<Item>();
        _system = ActorSystem.Create("bench", ConfigurationFactory.ParseString($$"""
            akka.loglevel = off
            akka.persistence.replicated { endpoints = ["{{node.Host}}:{{node.Port}}"], tls = on, tls-authority = "{{certificateFile}}" }
            """).WithFallback(ReplicatedPersistence.DefaultConfiguration()));
    }

    private static string Value => Random.Shared.GetHexString(100);

    /// <summary>Each client repeats the operation, which gets the client's number.</summary>
    public static Sample Repeat(Work work, TimeSpan duration, Func<int, Task> operation) =>
        Sample.Join(Await(Task.WhenAll(Enumerable.Range(0, work.Clients).Select(async client =>
        {
            var (clock, waits, done) = (Stopwatch.StartNew(), new Histogram(), 0);
            for (var began = clock.Elapsed; began < duration; began = clock.Elapsed)
            {
                await operation(client);
                waits.Add(clock.Elapsed - began);
                done++;
            }

            return new Sample(done, 0, clock.Elapsed, waits);
        }))));

    /// <summary>Stores what the reads ask for, and starts a persistent actor for each client.</summary>
    public void Prepare(int clients)
    {
        for (int i = 0; i < clients; i++) _entities.Add(_system.ActorOf(Props.Create<Entity>($"entity-{i}")));
        Await(FillAsync());

        async Task<int> FillAsync()
        {
            await QueryAsync("CREATE TABLE items(id INTEGER PRIMARY KEY, value TEXT)");
            for (int i = 0; i < Stored; i++) await Task.WhenAll(InsertRowAsync(), InsertDocumentAsync(), PersistAsync(i % clients));
            return Stored;
        }
    }

    public Task InsertRowAsync() => QueryAsync("INSERT INTO items(value) VALUES(@value)", Value);

    public async Task SelectRowAsync() => _ = await QueryAsync("SELECT value FROM items WHERE id = @value", StoredId()) as string
        ?? throw new IOException("a row is missing");

    public Task InsertDocumentAsync() => _items.InsertAsync(new Item(Interlocked.Increment(ref _lastId), Value));

    public async Task GetDocumentAsync() => _ = await _items.GetAsync(StoredId()) ?? throw new IOException("a document is missing");

    public Task PersistAsync(int client) => _entities[client].Ask<long>(new JournalBench.Work(Until: 0), Connection.Patience);

    public void Dispose()
    {
        _system.Dispose();
        _handler.Dispose();
    }

    private static long StoredId() => 1 + Random.Shared.Next(Stored);

    private static T Await<T>(Task<T> task)
    {
        try
        {
            return task.GetAwaiter().GetResult();
        }
        catch (Exception error) when (error is DbException or BucketException or AskTimeoutException)
        {
            throw new IOException(error.Message, error);
        }
    }

    private async Task<object?> QueryAsync(string sql, object? value = null)
    {
        await using var connection = new ClusterSqliteConnection(_sql);
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        if (value is not null) command.Parameters.AddWithValue("@value", value);
        return await command.ExecuteScalarAsync();
    }

    private sealed record Item(long Id, string Value);
}
