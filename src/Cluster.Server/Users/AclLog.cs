using System.Text;
using Cluster.Commands.Collections;

namespace Cluster.Server.Users;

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

    public sealed record Event(string Reason, string Context, string Object, string User);

    public sealed record Entry(long Id, Event Event, long Count, string Client, long CreatedAt, long UpdatedAt);

    public int LengthMax { get; set; } = 128;

    private static long Now => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    /// <param name="reason">`auth`, `command`, `key` or `channel`.</param>
    /// <param name="context">`toplevel`, `multi` or `lua`.</param>
    /// <param name="client">Its line in CLIENT LIST.</param>
    public void Add(string reason, string context, ReadOnlySpan<byte> denied, ReadOnlySpan<byte> user, string client)
    {
        var happened = new Event(reason, context, Shorten(denied), Shorten(user));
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

    public Entry[] Newest(int count)
    {
        lock (_lock) return [.. _entries.Take(count)];
    }

    private static string Shorten(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes[..Math.Min(bytes.Length, TextBytesMax)]);
}
