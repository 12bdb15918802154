using System.Buffers.Binary;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Reading;

/// <summary>
/// Carries out one <see cref="CommandKind.Scan"/>. Its evaluation fixes the keys; a worker reads their names.
/// Command value: `u32 position, i32 epoch, i32 count, pattern`; an empty pattern matches all.
/// Its flags are 0, or 1 + the <see cref="KeyType"/> that the keys must have.
/// Reply: a bulk of `u32 position (0: the shard is done), i32 epoch`, then per key `i32 length, key`. Little-endian.
/// </summary>
internal static class ScanReader
{
    /// <summary>Bytes that the scans of one batch may read and compare: ten times what 10,000 usual keys need.</summary>
    public const long BatchStepsMax = 1 << 25;

    /// <summary>Bytes of names after which a reply ends.</summary>
    private const int ReplyBytesAim = 1 << 20;

    /// <summary>Keys that the scans of one batch look at, whatever COUNT says. Each further scan takes one bucket.</summary>
    private const int BatchKeysMax = 10_000;

    /// <summary>Adds the scan to the cold values of its batch. For the store's owner.</summary>
    /// <param name="now">Keys that have expired by then are left out, µs since 1970.</param>
    public static void Begin(ShardStore store, CommandBatch batch, int index, List<ColdValue> cold, bool withPending, long now)
    {
        var arguments = batch.Value(index);
        bool continues = BinaryPrimitives.ReadInt32LittleEndian(arguments[4..]) == EpochOf(store);
        uint from = continues ? BinaryPrimitives.ReadUInt32LittleEndian(arguments) : 0;
        int left = BatchKeysMax;
        foreach (var earlier in cold) left -= earlier.Page?.Count ?? 0;
        int count = Math.Max(1, Math.Min(BinaryPrimitives.ReadInt32LittleEndian(arguments[8..]), left));
        int space = withPending ? store.Databases.SpaceOf(batch[index].Database) : store.Databases.CommittedSpaceOf(batch[index].Database);
        var page = store.TakeScanPage(from, count, withPending, ScanCursor.PositionStep, space);
        cold.Add(new ColdValue(index, default, Pin: null, now, page));
    }

    /// <summary>Blocks. The reply ends early when the batch has no <paramref name="steps"/> left.</summary>
    public static void Answer(ShardStore store, CommandBatch batch, in ColdValue scan, ref long steps, Func<bool> mustEnd)
    {
        var tooCostly = steps == BatchStepsMax ? ShardErrors.PatternTooCostly : ShardErrors.ScansBusy;
        var reply = new PooledBytes();
        reply.Reserve(8);
        KeyType? type = batch[scan.Command].Flags is not 0 and var flags ? (KeyType)(flags - 1) : null;
        if (AppendNames(store, scan, batch.Value(scan.Command)[ScanCursor.ArgumentBytes..], type, reply, ref steps, mustEnd) is { } next)
        {
            var header = reply.Range(0, 8);
            BinaryPrimitives.WriteUInt32LittleEndian(header, next);
            BinaryPrimitives.WriteInt32LittleEndian(header[4..], EpochOf(store));
            batch.Replies.SetBulk(scan.Command, reply.Written);
        }
        else
        {
            batch.Replies.SetError(scan.Command, mustEnd() ? ShardErrors.ScansBusy : tooCostly);
        }

        reply.Reset();
    }

    public static int EpochOf(ShardStore store) => (int)(store.ScanEpoch & ScanCursor.StoreEpochMask);

    /// <summary>Returns the position to resume from, or null if it made no progress.</summary>
    private static uint? AppendNames(
        ShardStore store, in ColdValue scan, ReadOnlySpan<byte> pattern, KeyType? type, PooledBytes reply, ref long steps,
        Func<bool> mustEnd)
    {
        var page = scan.Page!;
        var keys = page.InOrder();
        uint previous = uint.MaxValue;
        // Looking at the clock costs more than taking a name from the cache.
        bool wasRead = true;
        for (int i = 0; i < keys.Length; i++)
        {
            var (position, location) = keys[i];
            uint stepBegin = position - position % ScanCursor.PositionStep;
            uint? resumeAt = stepBegin > keys[0].Position ? stepBegin : null;
            bool beginsStep = stepBegin > previous;
            previous = position;
            if (steps < 0 || (wasRead && mustEnd()) || (beginsStep && reply.Length >= ReplyBytesAim)) return resumeAt;
            if ((type is not null && type != KeyTags.TypeOf(location.Tag)) || keys[i].IsExpired(scan.Now)) continue;
            int before = page.NamesRead;
            ReadOnlySpan<byte> stored;
            // A key whose value is lost still exists, and its repair may have found the name.
            if (store.Repair.IsLost(location, out byte[]? lost) && lost is not null) stored = lost;
            else if (page.ReadName(i, mayBlock: true, out stored) != ValueReadOutcome.Copied) throw new ValueGoneException();
            wasRead = page.NamesRead > before;
            var key = SpaceKeys.NameOf(stored);
            steps -= stored.Length;
            // As in Redis, not even "**" matches the empty name. A single star arrives as no pattern.
            bool matches = pattern.IsEmpty || (!key.IsEmpty && GlobPattern.Matches(pattern, key, ref steps));
            if (steps < 0) return resumeAt;
            if (!matches) continue;
            BinaryPrimitives.WriteInt32LittleEndian(reply.Reserve(sizeof(int)), key.Length);
            reply.Append(key);
        }

        return page.Next;
    }
}
