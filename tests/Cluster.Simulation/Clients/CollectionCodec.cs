using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Waiting;

namespace Cluster.Simulation.Clients;

/// <summary>
/// Translates operations on collections into data commands, and their replies into the numbers of the model.
/// An element is `&lt;value&gt;` repeated to some length, so that a few of them fill pages and long replies.
/// </summary>
internal static class CollectionCodec
{
    private const long Damaged = -1;

    private const string Lowest = """
        local function lowest(texts)
            table.sort(texts, function(a, b) return tonumber(a:match('%d+')) < tonumber(b:match('%d+')) end)
            return texts[1]
        end

        """;

    private const string PopField = Lowest + """
        local field = lowest(redis.call('hkeys', KEYS[1]))
        local value = field and redis.call('hget', KEYS[1], field)
        return value and redis.call('hdel', KEYS[1], field) and value
        """;

    private const string PopMember = Lowest + """
        local member = lowest(redis.call('smembers', KEYS[1]))
        return member and redis.call('srem', KEYS[1], member) and member
        """;

    private const string PopEntry = """
        local entry = redis.call('xrange', KEYS[1], '-', '+', 'count', 1)[1]
        if not entry then return false end
        redis.call('xdel', KEYS[1], entry[1])
        if redis.call('xlen', KEYS[1]) == 0 then redis.call('del', KEYS[1]) end
        return entry[2][2]
        """;

    /// <summary>Returns the index of the operation's reply.</summary>
    public static int Add(CommandBatch batch, Operation operation)
    {
        string key = KeyOf(operation.Key), element = ElementOf(operation.Value), number = $"{operation.Value}";
        return (operation.Kind, operation.History.Workload) switch
        {
            (OperationKind.Delete, _) => batch.Add(CommandKind.Delete, Encoding.Latin1.GetBytes(key)),
            (OperationKind.Get, KeyWorkload.Queue) => Call(batch, "LRANGE", key, "0", "-1"),
            (OperationKind.Get, KeyWorkload.Hash) => Call(batch, "HVALS", key),
            (OperationKind.Get, KeyWorkload.Set) => Call(batch, "SMEMBERS", key),
            (OperationKind.Get, KeyWorkload.SortedSet) => Call(batch, "ZRANGE", key, "0", "-1"),
            (OperationKind.Get, _) => Call(batch, "XRANGE", key, "-", "+"),
            (OperationKind.Push, KeyWorkload.Queue) => Call(batch, "RPUSH", key, element),
            (OperationKind.Push, KeyWorkload.Hash) when operation.LivesFor > 0 =>
                Call(batch, "HSETEX", key, "PX", $"{operation.LivesFor / 1000}", "FIELDS", "1", number, element),
            (OperationKind.Push, KeyWorkload.Hash) => Call(batch, "HSET", key, number, element),
            (OperationKind.Push, KeyWorkload.Set) => Call(batch, "SADD", key, element),
            (OperationKind.Push, KeyWorkload.SortedSet) => Call(batch, "ZADD", key, number, element),
            (OperationKind.Push, _) => Call(batch, "XADD", key, "*", "f", element),
            (_, KeyWorkload.Queue) => Call(batch, "LPOP", key),
            (_, KeyWorkload.Hash) => Call(batch, "EVAL", PopField, "1", key),
            (_, KeyWorkload.Set) => Call(batch, "EVAL", PopMember, "1", key),
            (_, KeyWorkload.Stream) => Call(batch, "EVAL", PopEntry, "1", key),
            _ => Call(batch, "ZPOPMIN", key),
        };
    }

    /// <summary>The Pop of a queue or sorted set that waits for an element. It is alone in its batch.</summary>
    public static void AddBlocking(CommandBatch batch, Operation operation, ShardQueue queue, long millis)
    {
        string seconds = (millis / 1000.0).ToString(CultureInfo.InvariantCulture);
        Call(batch, operation.History.Workload == KeyWorkload.Queue ? "BLPOP" : "BZPOPMIN", KeyOf(operation.Key), seconds);
        batch.Blocked = new BlockedCall(queue, millis);
    }

    /// <summary>A list with many pages and a time to live. No history follows it; it gives the sweeps and the workers their work.</summary>
    public static void AddBulk(CommandBatch batch, int key, int elements, long livesFor)
    {
        Call(batch, ["RPUSH", KeyOf(key), .. Enumerable.Repeat(new string('b', 201), elements)]);
        batch.Arguments.AddWithNumber(CommandKind.Expire, MemoryMarshal.AsBytes<int>([key]), -livesFor);
    }

    /// <summary>Like <see cref="AddBulk"/>: one field that stays, and more at one time than a round of the sweep removes.</summary>
    public static void AddBulkFields(CommandBatch batch, int key, int fields, long livesFor)
    {
        var pairs = Enumerable.Range(1, fields).SelectMany(static field => (string[])[$"{-field:D1000}", "v"]);
        Call(batch, "HSET", KeyOf(key), "stays", "v");
        Call(batch, ["HSETEX", KeyOf(key), "PX", $"{1 + livesFor / 1000}", "FIELDS", $"{fields}", .. pairs]);
    }

    public static long ResultOf(CommandBatch batch, int index, Operation operation)
    {
        string reply = Encoding.Latin1.GetString(batch.ReplyBytes(index));
        var history = operation.History;
        if (operation.Kind == OperationKind.Push)
            return history.Workload == KeyWorkload.Stream ? 1 : long.Parse(reply[1..^2], CultureInfo.InvariantCulture);
        // A blocking pop also returns the key, whose first byte may be a `<`.
        var values = reply.Split("\r\n").Where(line => line.StartsWith('<') && line != KeyOf(operation.Key)).Select(ValueOf).ToList();
        if (history.Workload is KeyWorkload.Hash or KeyWorkload.Set)
            values.Sort();
        return operation.Kind == OperationKind.Pop ? values.SingleOrDefault() : history.States.NumberOf([.. values]);
    }

    public static string KeyOf(int key) => Encoding.Latin1.GetString(MemoryMarshal.AsBytes<int>([key]));

    private static string ElementOf(long value) => string.Concat(Enumerable.Repeat($"<{value}>", 1 + (int)(value * 37 % 90)));

    private static long ValueOf(string element) =>
        long.TryParse(element.AsSpan(1, Math.Max(0, element.IndexOf('>') - 1)), out long value) && element == ElementOf(value)
            ? value
            : Damaged;

    public static int Call(CommandBatch batch, params string[] command)
    {
        var list = new ArgumentList();
        foreach (string argument in command)
            list.Add(Encoding.Latin1.GetBytes(argument));
        return batch.Arguments.AddCall(list.Arguments, DataCommands.Find(list.Arguments[0])!.IsWrite, protocol: 2);
    }
}
