using System.Text;
using Cluster.Commands.Collections;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Access;

/// <summary>ACL LOG: the latest denials of this node, newest first. Thread-safe.</summary>
internal sealed class AclLog
{
    private const int TextBytesMax = 1024;

    /// <summary>A denial is counted into an equal one among this many of the latest, if that is recent.</summary>
    private const int GroupedEntries = 10;

    private const long GroupedMillis = 60_000;

    private readonly Lock _lock = new();
    private readonly LinkedList<Entry> _entries = [];
    private readonly Dictionary<string, long> _totals = [];
    private long _nextId;

    private sealed record Event(string Reason, string Context, string Object, string User);

    private sealed record Entry(long Id, Event Event, long Count, string Client, long CreatedAt, long UpdatedAt);

    public int LengthMax { get; set; } = 128;

    private static long Now => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    /// <param name="reason">`auth`, `command`, `key` or `channel`.</param>
    /// <param name="context">`toplevel`, `multi` or `lua`.</param>
    public void Add(string reason, string context, ReadOnlySpan<byte> denied, ReadOnlySpan<byte> user, ClientSession session)
    {
        var happened = new Event(reason, context, Shorten(denied), Shorten(user));
        string client = ClientList.Line(session);
        long now = Now;
        lock (_lock)
        {
            _totals[reason] = _totals.GetValueOrDefault(reason) + 1;
            var equal = _entries.Take(GroupedEntries).FirstOrDefault(one => one.Event == happened && now - one.UpdatedAt <= GroupedMillis);
            if (equal is not null) _entries.Remove(equal);
            _entries.AddFirst(equal is null
                ? new Entry(_nextId++, happened, 1, client, now, now)
                : equal with { Count = equal.Count + 1, Client = client, UpdatedAt = now });
            while (_entries.Count > LengthMax) _entries.RemoveLast();
        }
    }

    public long Total(string reason)
    {
        lock (_lock) return _totals.GetValueOrDefault(reason);
    }

    public void ResetTotals()
    {
        lock (_lock) _totals.Clear();
    }

    public void Clear()
    {
        lock (_lock) _entries.Clear();
    }

    public void Write(ref RespOutput output, int count)
    {
        Entry[] entries;
        lock (_lock) entries = [.. _entries.Take(count)];
        output.ArrayHeader(entries.Length);
        foreach (var entry in entries)
        {
            output.MapHeader(10);
            output.Pair("count", entry.Count);
            output.Pair("reason", entry.Event.Reason);
            output.Pair("context", entry.Event.Context);
            output.Pair("object", entry.Event.Object);
            output.Pair("username", entry.Event.User);
            output.Bulk("age-seconds"u8);
            output.Double((Now - entry.UpdatedAt) / 1000.0);
            output.Pair("client-info", entry.Client);
            output.Pair("entry-id", entry.Id);
            output.Pair("timestamp-created", entry.CreatedAt);
            output.Pair("timestamp-last-updated", entry.UpdatedAt);
        }
    }

    private static string Shorten(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes[..Math.Min(bytes.Length, TextBytesMax)]);
}
