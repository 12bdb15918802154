using Cluster.Platform.Checksums;

namespace Cluster.Commands.Streams;

/// <summary>
/// When consumers last asked for entries and got none. XINFO shows that time, but a record for each poll would cost a sync on every
/// replica. So it is stored only every few seconds, and the leader remembers the later polls. What it forgets makes a consumer look
/// idle for that much longer.
/// </summary>
internal sealed class RecentPolls(Keyspace keys)
{
    private const long UnstoredMillisMax = 5000;
    private const int ConsumersMax = 4096;

    private readonly Dictionary<(int Database, uint Stream, Consumer Stored), long> _times = [];

    /// <summary>Returns false if the time has to be stored.</summary>
    public bool TryNote(ReadOnlySpan<byte> stream, Consumer consumer, bool isActive)
    {
        if (isActive || keys.NowMillis - consumer.SeenAt is < 0 or >= UnstoredMillisMax)
        {
            _times.Remove(KeyOf(stream, consumer));
            return false;
        }

        if (_times.Count == ConsumersMax) _times.Clear();
        _times[KeyOf(stream, consumer)] = keys.NowMillis;
        return true;
    }

    public long SeenAt(ReadOnlySpan<byte> stream, Consumer consumer) => _times.GetValueOrDefault(KeyOf(stream, consumer), consumer.SeenAt);

    private (int, uint, Consumer) KeyOf(ReadOnlySpan<byte> stream, Consumer consumer) =>
        (keys.Staged.Database, Crc32C.Compute(stream), consumer);
}
