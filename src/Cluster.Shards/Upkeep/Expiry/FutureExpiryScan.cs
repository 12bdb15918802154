using Cluster.Platform.Threading;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Upkeep.Expiry;

/// <summary>A key with a wrong expiry time, and its value as read at <paramref name="Location"/>.</summary>
/// <param name="Text">The whole string, if the value is only its head.</param>
internal sealed record FutureExpiry(
    byte[] Key, long Wrong, long Right, ValueLocation Location = default, byte[]? Value = null, byte[]? Text = null);

/// <summary>
/// Searches the log for live keys whose time to live was counted from a future timestamp, one piece per run. Comes back to the shard
/// as a message. A record does not say how its expiry time came about. In doubt a key keeps it: late is better than early.
/// </summary>
internal sealed class FutureExpiryScan(ShardStore store, ClockRecord clock, IShardMailbox mailbox) : IBlockingWork, IShardEvent
{
    private const int BytesPerRun = 4 << 20;
    private const int KeysPerRun = 512;

    /// <summary>Expiry times already judged at their first record. INCR, APPEND and KEEPTTL copy them to later records.</summary>
    private readonly HashSet<(KeyHash Key, long ExpiresAt)> _judged = [];

    private Lsn _position;
    private bool _missesRecords;

    /// <summary>The shard takes out what it has repaired. The next run reads the values of the rest again.</summary>
    public List<FutureExpiry> Found { get; } = [];

    public bool IsAtEnd => _position >= clock.RepairThrough;

    public Exception? Failure { get; private set; }

    /// <summary>Set between two runs.</summary>
    public bool ReadsWholeStrings { get; set; }

    public void Run()
    {
        Failure = null;
        try
        {
            if (Found.Count == 0) Search();
            for (int i = 0, bytes = 0; i < Found.Count && bytes < BytesPerRun; bytes += Found[i++].Text?.Length ?? 0)
                Found[i] = WithValue(Found[i]);
        }
        catch (Exception e) when (e is StorageException or IOException or ObjectDisposedException or InvalidOperationException)
        {
            Failure = e;
        }

        mailbox.Post(this);
    }

    private void Search()
    {
        if (store.FirstLsn - 1 is var released && released > _position) (_position, _missesRecords) = (released, true);
        using var reader = store.ReadCommitted(_position);
        for (long bytes = 0; !IsAtEnd && bytes < BytesPerRun && Found.Count < KeysPerRun && reader.MoveNext();)
        {
            var record = reader.Current;
            _position = record.Lsn;
            bytes += record.Length;
            if (record.Kind != RecordKind.Keys) continue;
            for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
            {
                long expiresAt = operation.ExpiresAt;
                if (expiresAt <= clock.FoundAt) continue;
                var live = store.FindCommitted(operation.Key);
                if (live.ExpiresAt != expiresAt || !_judged.Add((store.HashOf(operation.Key), expiresAt))) continue;
                if (!WasCountedFromFuture(record.Timestamp, expiresAt)) continue;
                Found.Add(new FutureExpiry(operation.Key.ToArray(), expiresAt, clock.FoundAt + (expiresAt - record.Timestamp)));
                bytes += live.Location.Length;
            }
        }
    }

    private bool WasCountedFromFuture(long timestamp, long expiresAt)
    {
        if (timestamp <= clock.FoundAt || expiresAt <= timestamp || expiresAt == long.MaxValue) return false;
        // A client gives an absolute time in whole milliseconds. A copied time may stem from a record that was released.
        bool isDoubtful = expiresAt % 1000 == 0 || _missesRecords;
        // Then only a round time to live convinces. The clock was read for it a few µs before the record was stamped.
        return !isDoubtful || (expiresAt - timestamp + 10) % 100_000 <= 10;
    }

    private FutureExpiry WithValue(FutureExpiry found)
    {
        var lookup = store.FindCommitted(found.Key);
        if (lookup.ExpiresAt != found.Wrong) return found with { Value = null };
        byte[] value = new byte[lookup.ValueLength(found.Key.Length)];
        bool isRead = store.ReadFromDisk(lookup.Location, found.Key, value) == ValueReadOutcome.Copied;
        byte[]? text = isRead && ReadsWholeStrings && lookup.Tag == StringHead.Tag ? ReadText(StringHead.Read(value)) : null;
        return found with { Location = lookup.Location, Value = isRead ? value : null, Text = text };
    }

    /// <summary>The pages may change meanwhile. The head then moves (C18), and the result is not used.</summary>
    private byte[]? ReadText(StringHead head)
    {
        byte[] text = new byte[head.Length];
        foreach (var part in head.PartsOf(0, head.Length, store, static (of, page) => of.FindCommitted(page.Span).PageBytes))
        {
            var to = text.AsSpan(part.At, part.Length);
            if (store.FindCommitted(part.Page.Span) is not { Found: true } page
                || store.ReadRangeFromDisk(page.Location, part.Page.Span, part.Offset, to, out _) != ValueReadOutcome.Copied) return null;
        }

        return text;
    }
}
