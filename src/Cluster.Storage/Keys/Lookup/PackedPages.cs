using System.Runtime.InteropServices;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// A block of memory with the pages of neighbouring buckets. After many deletes the remaining pages lie scattered, and the allocator can
/// give little back to the system. Packed, they leave its free memory in one piece. Directory writer only.
/// Invariant: the first word counts the pages that have not been freed, and the block goes with the last.
/// </summary>
internal static unsafe class PackedPages
{
    /// <summary>A block ends with the page that passes this.</summary>
    public const int Bytes = 256 << 10;

    private const int BucketsMax = 16 << 10;

    /// <summary>Replaces the pages of some buckets by copies in one new block, and returns the next bucket.</summary>
    /// <param name="pageBytes">The sum of the pages' sizes, which it keeps up to date.</param>
    public static long Pack(KeyTable* table, long first, PageReclaimer reclaimer, ref long pageBytes)
    {
        var (end, words) = (first, 1);
        for (; end < Math.Min(KeyTable.Buckets(table), first + BucketsMax) && words * sizeof(long) < Bytes; end++)
            words += WordsFor((KeyPage*)KeyTable.Slot(table, end));
        if (words == 1)
            return end;

        var block = (long*)NativeMemory.Alloc((nuint)words, sizeof(long));
        *block = 0;
        words = 1;
        for (var bucket = first; bucket < end; bucket++)
        {
            var page = (KeyPage*)KeyTable.Slot(table, bucket);
            if (page == null)
                continue;
            var copy = (KeyPage*)(block + words);
            *copy = KeyPage.HeaderFor(page->Count, KeyPage.Expiring(page), words);
            KeyPage.CopyAll(page, copy);
            Volatile.Write(ref KeyTable.Slot(table, bucket), (nint)copy);
            words += WordsFor(page);
            pageBytes += (long)copy->Bytes - (long)page->Bytes;
            ++*block;
            reclaimer.Retire(page);
        }

        return end;
    }

    public static void Release(long* block)
    {
        if (--*block == 0)
            NativeMemory.Free(block);
    }

    private static int WordsFor(KeyPage* page) =>
        page == null ? 0 : ((int)KeyPage.HeaderFor(page->Count, KeyPage.Expiring(page)).Bytes + sizeof(long) - 1) / sizeof(long);
}
