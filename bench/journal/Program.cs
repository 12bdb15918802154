using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated;
using Akka.Persistence.Sql;
using Akka.Streams;
using Akka.Streams.Dsl;
using JournalBench;

// The client of bench/journal/run: STORE ADDRESS SECONDS_PER_ROW SERVER_PROCESS…
var (store, seconds, patience) = (args[0], int.Parse(args[2]), TimeSpan.FromMinutes(2));
bool isSql = store == "postgres";
var system = Start();

await DelayAsync("delay of a live tag query");
if (isSql)
{
    await system.Terminate();
    system = Start("akka.persistence.query.journal.sql { refresh-interval = 10ms, journal-sequence-retrieval.query-delay = 10ms }");
    await DelayAsync("the same, polled every 10 ms");
    await system.Terminate();
    system = Start();
}

var histories = await SpawnAsync("history", 100);
for (int round = 0; round < 50; round++) await AskAsync(histories, new Work(0, Events: 20));
await RowAsync("recovery of 100 actors with 1,000 events", async until =>
{
    long events = 0;
    do
    {
        await Task.WhenAll(histories.Select(actor => actor.GracefulStop(patience)));
        long recovered = await AskAsync(histories = await SpawnAsync("history", 100), "count");
        events += recovered == 100_000 ? recovered : throw new InvalidOperationException($"{recovered} events were recovered");
    }
    while (Stopwatch.GetTimestamp() < until);
    return events;
});

foreach (int count in new[] { 1000, 1 })
{
    var actors = await SpawnAsync($"of-{count}", count);
    await RowAsync(
        $"persists, actors: {count:N0}", async until => -await AskAsync(actors, "count") + await AskAsync(actors, new Work(until)));
}

await system.Terminate();

// Both stores refuse a second event with one number, so neither needs the replay filter.
ActorSystem Start(string more = "") => ActorSystem.Create("bench", ConfigurationFactory.ParseString(isSql
    ? $$"""
        akka.persistence {
          journal.plugin = akka.persistence.journal.sql
          snapshot-store.plugin = akka.persistence.snapshot-store.sql
          journal.sql { connection-string = "{{args[1]}}", provider-name = "PostgreSQL.15", auto-initialize = on, replay-filter.mode = off }
          snapshot-store.sql { connection-string = "{{args[1]}}", provider-name = "PostgreSQL.15", auto-initialize = on }
          query.journal.sql { connection-string = "{{args[1]}}", provider-name = "PostgreSQL.15" }
          journal.sql.circuit-breaker.call-timeout = 1m
        }
        {{more}}
        """
    : $$"""
        akka.persistence.replicated {
          endpoints = ["{{args[1].Replace(",", "\",\"")}}"]
          tls = {{Environment.GetEnvironmentVariable("TLS") ?? "off"}}
        }
        """)
    .WithFallback("akka.loglevel = ERROR")
    .WithFallback(isSql ? SqlPersistence.DefaultConfiguration : ReplicatedPersistence.DefaultConfiguration()));

long Deadline() => Stopwatch.GetTimestamp() + seconds * Stopwatch.Frequency;

async Task<long> AskAsync(IActorRef[] actors, object message) =>
    (await Task.WhenAll(actors.Select(actor => actor.Ask<long>(message, patience)))).Sum();

async Task<IActorRef[]> SpawnAsync(string name, int count)
{
    IActorRef[] actors = [.. Enumerable.Range(0, count).Select(i => system.ActorOf(Props.Create<Entity>($"{name}-{i}")))];
    await AskAsync(actors, "count");
    return actors;
}

// Like the other rows, it runs twice and reports the second run.
async Task DelayAsync(string row)
{
    string tag = $"{Guid.NewGuid():N}";
    var actors = await SpawnAsync(tag, 20);
    int events = 50 * seconds;
    var delays = system.ReadJournalFor<IEventsByTagQuery>(isSql ? "akka.persistence.query.journal.sql" : ReplicatedReadJournal.Identifier)
        .EventsByTag(tag, Offset.NoOffset())
        .Select(envelope => Stopwatch.GetElapsedTime(BitConverter.ToInt64((byte[])envelope.Event)).TotalMilliseconds)
        .Skip(events).Take(events).RunWith(Sink.Seq<double>(), system.Materializer());
    using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
    for (int i = 0; i < 2 * events && await pace.WaitForNextTickAsync(); i++) await AskAsync([actors[i % 20]], new Work(0, tag));
    double[] sorted = [.. (await delays.WaitAsync(patience)).Order()];
    Console.WriteLine($"| {store} | {row} | median {sorted[events / 2]:N1} ms, 99% {sorted[events * 99 / 100]:N1} ms | | |");
}

async Task RowAsync(string row, Func<long, Task<long>> run)
{
    await run(Deadline());
    var (clock, client, servers) = (Stopwatch.StartNew(), MicrosOf("self"), args[3..].Sum(MicrosOf));
    long events = await run(Deadline());
    Console.WriteLine($"| {store} | {row} | {events / clock.Elapsed.TotalSeconds:N0} events/s | "
        + $"{(MicrosOf("self") - client) / events:N1} µs | {(args[3..].Sum(MicrosOf) - servers) / events:N1} µs |");
}

// The processor time of a process and its children.
static double MicrosOf(string process) => Directory.GetDirectories("/proc").Sum(folder =>
{
    try
    {
        string[] fields = File.ReadAllText(folder + "/stat").Split(") ")[^1].Split(' ');
        return folder == $"/proc/{process}" || fields[1] == process ? 10_000 * fields[11..15].Sum(double.Parse) : 0;
    }
    catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
    {
        return 0; // no process, or one that has just ended
    }
});
