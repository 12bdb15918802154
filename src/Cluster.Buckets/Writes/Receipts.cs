using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Cluster.Buckets.Writes;

/// <summary>
/// The outcomes of recent requests, in the tree of changes before its first change (docs/formats/bucket.md).
/// Invariant: a request that has run has its receipt, or the time in its id is not after the horizon. No clock can break that.
/// </summary>
internal sealed class Receipts(PageTransaction pages, int root, DateTimeOffset now, long inheritedHorizon = 0)
{
    public const int BytesMax = 16 << 20;
    public const long AheadMillisMax = 2_000;

    private const long RetainedMillis = 600_000;
    private const int ExpiredPerWrite = 8;

    /// <summary>The key of the summary, and the prefix of the receipts' keys.</summary>
    private static ReadOnlySpan<byte> Prefix => [0, 0, 0, 0, 0, 0, 0, 0];

    private TreeWriter Trees => field ??= new(pages);

    /// <summary>The entries of the tree that are no changes.</summary>
    public static long CountEntries(IPageReader pages, int root)
    {
        long count = 0;
        using var cursor = new TreeCursor(pages, root);
        for (bool more = cursor.Seek(Prefix); more && cursor.Key.StartsWith(Prefix); more = cursor.Move(1)) count++;
        return count;
    }

    /// <summary>Null if the request has never run, and may run now.</summary>
    public WriteOutcome? Find(RequestStamp request)
    {
        if (Read([.. Prefix, .. request.Id]) is var (key, receipt))
        {
            // It must not run either: a port that needs no credentials may take the same client for another user.
            if (!key.AsSpan().EndsWith(request.Name))
                return new([], new BucketException(BucketError.Denied, $"another user has used this {RequestStamp.Parameter}"));
            if (!receipt.AsSpan().StartsWith(request.Digest))
                return new([], BucketException.Invalid($"this {RequestStamp.Parameter} was already used for another request"));
            byte[] reply = receipt[(RequestStamp.DigestSize + 1)..];
            return receipt[RequestStamp.DigestSize] == 0 ? new(reply) : new([], ErrorReply.Read(RawBson.Decode(reply)));
        }

        var (summary, time) = (ReadSummary(), TimeOf(request.Name));
        if (time > Math.Max(summary.Horizon, summary.Clock - RetainedMillis / 2) && time <= summary.Clock + AheadMillisMax) return null;
        string problem = $"the time in the {RequestStamp.Parameter} is too {(time > summary.Clock ? "far ahead" : "old")}; "
            + "this attempt wrote nothing, and the outcome of earlier ones is unknown";
        return new([], new BucketException(BucketError.StaleRequest, problem) { BucketTime = summary.Clock });
    }

    public void Add(RequestStamp request, WriteOutcome outcome)
    {
        byte[] key = [.. Prefix, .. request.Name];
        byte[] value = outcome.Failure is BucketException refusal
            ? [.. request.Digest, 1, .. RawBson.Encode(ErrorReply.Of(refusal))]
            : [.. request.Digest, 0, .. outcome.Reply];
        var summary = Trim(ExpiredPerWrite);
        Trees.Put(root, key, value);
        Write(summary with { Bytes = summary.Bytes + key.Length + value.Length });
    }

    public void StoreHorizon() => Write(ReadSummary());

    /// <summary>The latest time of a request that has run; 0 if none has.</summary>
    public static long LatestOf(Bucket bucket)
    {
        using var open = bucket.BeginTransaction();
        int root = open.Writer.Catalog.Counters.ChangeRoot;
        var summary = new Receipts(open.Pages, root, open.Writer.Now).ReadSummary();
        using var last = new TreeCursor(open.Pages, root);
        var firstChange = new NumberKey(1);
        return Math.Max(summary.Horizon, summary.Bytes > 0 && last.SeekBefore(firstChange) ? TimeOf(last.Key[Prefix.Length..]) : 0);
    }

    /// <summary>Returns the bytes that it has freed.</summary>
    public static long RemoveExpired(BucketTransaction open)
    {
        var receipts = new Receipts(open.Pages, open.Writer.Catalog.Counters.ChangeRoot, open.Writer.Now);
        var (before, after) = (receipts.ReadSummary(), receipts.Trim(int.MaxValue));
        if (after != before) receipts.Write(after);
        return before.Bytes - after.Bytes;
    }

    private static long TimeOf(ReadOnlySpan<byte> name) => (long)(BinaryPrimitives.ReadUInt64BigEndian(name) >> 16);

    private Summary Trim(int expiredMax)
    {
        var (horizon, clock, bytes) = ReadSummary();
        for (int removed = 0; bytes > 0; removed++)
        {
            using var cursor = new TreeCursor(pages, root);
            if (!cursor.Find(Prefix) || !cursor.Move(1) || !cursor.Key.StartsWith(Prefix))
                throw BucketException.Corrupt("a receipt is missing");
            long time = TimeOf(cursor.Key[Prefix.Length..]);
            if (bytes <= BytesMax && (removed >= expiredMax || time > clock - RetainedMillis)) break;
            byte[] oldest = cursor.Key.ToArray();
            (horizon, bytes) = (Math.Max(horizon, time), bytes - oldest.Length - Trees.Remove(root, oldest));
        }

        return new Summary(horizon, clock, bytes);
    }

    private Summary ReadSummary()
    {
        var stored = Read(Prefix) is var (_, value) ? MemoryMarshal.Read<Summary>(value) : default;
        stored = stored with { Horizon = Math.Max(stored.Horizon, inheritedHorizon) };
        return stored with { Clock = Math.Max(Math.Max(stored.Clock, stored.Horizon + 1), now.ToUnixTimeMilliseconds()) };
    }

    private void Write(Summary summary) =>
        Trees.Put(root, Prefix, MemoryMarshal.AsBytes(new ReadOnlySpan<Summary>(in summary)), replace: true);

    private (byte[] Key, byte[] Value)? Read(ReadOnlySpan<byte> keyStart)
    {
        if (root == 0) return null;
        using var cursor = new TreeCursor(pages, root);
        return cursor.Seek(keyStart) && cursor.Key.StartsWith(keyStart) ? (cursor.Key.ToArray(), cursor.Value.ToArray()) : null;
    }

    /// <param name="Horizon">The latest time of a removed receipt, in Unix milliseconds.</param>
    /// <param name="Clock">Never goes back, so that new ids sort after the old ones also when a wrong clock was set right.</param>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Summary(long Horizon, long Clock, long Bytes);
}
