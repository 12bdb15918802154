// Keeps every hash of a cluster in a SQLite table. Arguments: the database file, and the HTTP addresses of some nodes.
using System.Text;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Cluster.Feed;
using Microsoft.Data.Sqlite;

using var db = new SqliteConnection($"Data Source={args[0]}");
db.Open();
Run("CREATE TABLE IF NOT EXISTS fields (db, key, field, value, PRIMARY KEY (db, key, field))");
Run("CREATE TABLE IF NOT EXISTS progress (id PRIMARY KEY, cursor)");
string? stored = (string?)Run("SELECT cursor FROM progress");

using var feed = new FeedClient("hashes", args[1..].Select(address => new Uri(address)), new() { TakesEdits = true });
if (stored is null) await feed.CreateAsync();

using var system = ActorSystem.Create("mirror");
await Source.From(() => feed.ReadAsync(stored))
    .Select(Store)
    .Conflate((_, newer) => newer)
    .Throttle(1, TimeSpan.FromSeconds(2), 1, ThrottleMode.Shaping)
    .RunWith(Sink.ForEachAsync<string>(1, cursor => feed.ConfirmAsync(cursor)), system.Materializer());

// One transaction holds the results and the cursor. So after a crash no change is missing, and none is applied twice.
string Store(FeedBatch batch)
{
    Run("BEGIN");
    foreach (var change in batch.Changes) Apply(change);
    Run("REPLACE INTO progress VALUES (1, $0)", batch.Cursor);
    Run("COMMIT");
    return batch.Cursor;
}

void Apply(FeedChange change)
{
    var (database, key, words) = (change.Database, change.Key.ToArray(), change.Arguments.Select(word => word.ToArray()));
    if (change.Operation is "del" or "set" or "copyfrom") Run("DELETE FROM fields WHERE db = $0 AND key = $1", database, key);
    switch (change.Operation)
    {
        case "hset":
            foreach (var pair in words.Chunk(2)) Run("REPLACE INTO fields VALUES ($0, $1, $2, $3)", database, key, pair[0], pair[1]);
            break;
        case "hdel":
            foreach (var field in words) Run("DELETE FROM fields WHERE db = $0 AND key = $1 AND field = $2", database, key, field);
            break;
        case "copyfrom":
            Run("INSERT INTO fields SELECT $0, $1, field, value FROM fields WHERE key = $2 AND db = $3",
                database, key, words.First(), Number(words.Last()));
            break;
        case "flush":
            db.CreateFunction("flushed", (byte[] name) => change.Flushes(name));
            Run("DELETE FROM fields WHERE db = $0 AND flushed(key)", database);
            break;
        case "swapdb":
            Run("UPDATE fields SET db = db - $0 - $1 - 1 WHERE db IN ($0, $1); UPDATE fields SET db = -db - 1 WHERE db < 0",
                database, Number(words.First()));
            break;
    }
}

static int Number(byte[] text) => int.Parse(Encoding.ASCII.GetString(text));

object? Run(string sql, params object[] values)
{
    using var command = new SqliteCommand(sql, db);
    for (int i = 0; i < values.Length; i++) command.Parameters.AddWithValue($"${i}", values[i]);
    return command.ExecuteScalar();
}
