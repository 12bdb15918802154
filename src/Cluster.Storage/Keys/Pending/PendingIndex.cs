using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;

namespace Cluster.Storage.Keys.Pending;

/// <summary>
/// Finds the newest pending entry of a key. A hash table chained through the entries themselves, one per key. Like the directory, it grows
/// one bucket at a time.
/// </summary>
internal sealed class PendingIndex(PendingQueue entries)
{
    // An emptied index keeps this many chunks of buckets.
    private const int ChunksKept = 10;

    // Each other entry in a chain is a cache miss.
    private const int BucketsPerKey = 4;

    private readonly long[]?[] _spine = NewSpine();
    private long _buckets = LinearAddress.FirstChunk;
    private long _keys;

    /// <summary>Sequence number of the newest entry of a key, 0 if there is none.</summary>
    public long Find(in KeyHash hash)
    {
        var sequence = Head(LinearAddress.Bucket(hash.Low, _buckets));
        while (sequence != 0)
        {
            ref var entry = ref entries[sequence];
            if (entry.Hash == hash)
                return sequence;
            sequence = entry.NextInBucket;
        }

        return 0;
    }

    /// <summary>A hint to the processor. It never faults, so the bucket need not be pinned.</summary>
    public unsafe void Prefetch(in KeyHash hash)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(Unsafe.AsPointer(ref Head(LinearAddress.Bucket(hash.Low, _buckets))));
    }

    /// <summary>Makes this the key's newest entry. Returns the previous one, or 0 if the key is new.</summary>
    public long Add(long added)
    {
        ref var entry = ref entries[added];
        ref var link = ref LinkTo(entry.Hash);
        var older = link;
        if (older != 0)
        {
            entry.NextInBucket = entries[older].NextInBucket;
            link = added;
            return older;
        }

        entry.NextInBucket = 0;
        link = added;
        _keys++;
        while (_keys * BucketsPerKey > _buckets)
            Split();
        return 0;
    }

    /// <summary>Replaces a key's newest entry with <paramref name="older"/>, or removes the key if that is 0.</summary>
    public void Replace(long newest, long older)
    {
        ref var entry = ref entries[newest];
        ref var link = ref LinkTo(entry.Hash);
        Invariant.Check(link == newest, "the newest pending entry of a key is the one in the index");
        if (older != 0)
        {
            entries[older].NextInBucket = entry.NextInBucket;
            link = older;
            return;
        }

        link = entry.NextInBucket;
        if (--_keys == 0)
            Shrink();
    }

    /// <summary>The link that points to the key's entry, or the empty one at the end of its chain.</summary>
    private ref long LinkTo(in KeyHash hash)
    {
        ref var link = ref Head(LinearAddress.Bucket(hash.Low, _buckets));
        while (link != 0)
        {
            ref var entry = ref entries[link];
            if (entry.Hash == hash)
                break;
            link = ref entry.NextInBucket;
        }

        return ref link;
    }

    private ref long Head(long bucket)
    {
        var chunk = LinearAddress.Chunk(bucket);
        return ref _spine[chunk]![bucket - LinearAddress.ChunkStart(chunk)];
    }

    private void Split()
    {
        var next = _buckets;
        var chunk = LinearAddress.Chunk(next);
        _spine[chunk] ??= new long[LinearAddress.ChunkLength(chunk)];
        ref var source = ref Head(LinearAddress.SplitSource(next));
        var sequence = source;
        _buckets = next + 1;
        source = 0;
        while (sequence != 0)
        {
            ref var entry = ref entries[sequence];
            var following = entry.NextInBucket;
            ref var head = ref Head(LinearAddress.Bucket(entry.Hash.Low, _buckets));
            entry.NextInBucket = head;
            head = sequence;
            sequence = following;
        }
    }

    private void Shrink()
    {
        // All heads are 0 now, so buckets can be dropped without visiting them.
        for (var chunk = ChunksKept; chunk < _spine.Length && _spine[chunk] != null; chunk++)
            _spine[chunk] = null;
        _buckets = Math.Min(_buckets, LinearAddress.ChunkStart(ChunksKept));
    }

    private static long[]?[] NewSpine()
    {
        var spine = new long[]?[LinearAddress.SpineLength];
        spine[0] = new long[LinearAddress.FirstChunk];
        return spine;
    }
}
