using System.Diagnostics;
using Cluster.Commands.Collections;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>SLOWLOG: the latest rounds of this node's clients that took long, newest first. Thread-safe.</summary>
internal sealed class SlowLog
{
    private readonly Lock _lock = new();
    private readonly LinkedList<Entry> _entries = [];
    private long _nextId;

    /// <param name="WokenAt">The timestamp at which a blocking command has ended; 0 for any other.</param>
    public sealed record Entry(long Id, long At, long Micros, string[] Arguments, string Address, string ClientName, long WokenAt);

    /// <summary>Negative turns the log off. With 0 it has every command, so each runs as a round of its own.</summary>
    public long ThresholdMicros { get; set; } = 10_000;

    public int LengthMax { get; set; } = 128;

    public long NextId => Volatile.Read(ref _nextId);

    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var log = router.Services.Statistics.SlowLog;
        if (arguments.Is(1, "GET"u8) && arguments.Count <= 3) log.Get(ref output, arguments);
        else if (arguments.Is(1, "LEN"u8)) output.Integer(log._entries.Count);
        else if (arguments.Is(1, "RESET"u8))
        {
            lock (log._lock)
                while (log._entries.Last?.Value.Id < router.SlowLogEnd) log._entries.RemoveLast();
            output.Ok();
        }
        else Subcommands.HelpOrRefuse(ref output, "slowlog", arguments);
    }

    /// <param name="began">The timestamp of the round's submission; null if it may have blocked.</param>
    public void Record(long micros, long? began, CommandSample sample, ClientSession session)
    {
        if (ThresholdMicros < 0 || micros < ThresholdMicros || sample.IsEmpty) return;
        string[] arguments = sample.Describe();
        long now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        lock (_lock)
        {
            long wokenAt = began is null ? Stopwatch.GetTimestamp() : 0;
            var node = _entries.AddFirst(new Entry(_nextId++, now, micros, arguments, session.Remote, session.Name, wokenAt));

            // A write and the commands that it wakes are answered together, on several threads. The write belongs before them.
            for (; node.Next is { } older && older.Value.WokenAt > began; node = older)
                (node.Value, older.Value) = (older.Value with { Id = node.Value.Id }, node.Value with { Id = older.Value.Id });
            while (_entries.Count > LengthMax) _entries.RemoveLast();
        }
    }

    public Entry[] Newest(int count)
    {
        lock (_lock) return [.. _entries.Take(count)];
    }

    private void Get(ref RespOutput output, CommandArguments arguments)
    {
        long count = 10;
        if (arguments.Count == 3 && (!StrictInteger.TryParse(arguments[2], out count) || count < -1))
        {
            output.Error("ERR count should be greater than or equal to -1"u8);
            return;
        }

        var entries = Newest(count is < 0 or > int.MaxValue ? int.MaxValue : (int)count);
        output.ArrayHeader(entries.Length);
        foreach (var entry in entries)
        {
            output.ArrayHeader(6);
            output.Integer(entry.Id);
            output.Integer(entry.At);
            output.Integer(entry.Micros);
            output.Texts(entry.Arguments);
            output.Bulk(entry.Address);
            output.Bulk(entry.ClientName);
        }
    }
}
