using System.Buffers;
using System.Reflection;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Tests.Keys.Merge;
using Cluster.Storage.Tests.Support;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;
using static Cluster.TestSupport.Storage.StoreHarness;

namespace Cluster.Storage.Tests.Keys.Pages;

/// <summary>S25 and S26. The model tests read every second key through the cache too, across truncations, merges and crashes.</summary>
public class CollectionCacheTests
{
    private static readonly byte[] Page = new PageKey(new PageOwner(1, 0), 7).Span.ToArray();

    [Fact]
    public void A_copy_is_returned_only_for_its_store_key_and_location()
    {
        var (cache, hash, value) = (new CollectionCache(8 << 10, 8 << 10), new KeyHash(1, 2), new byte[3]);
        var location = LocationOf(1, "a"u8, value);
        cache.Put(1, hash, location, "a"u8, "one"u8);
        Assert.False(cache.TryRead(2, hash, location, "a"u8, value));
        Assert.False(cache.TryRead(1, hash, location, "b"u8, value));
        Assert.False(cache.TryRead(1, hash, LocationOf(2, "a"u8, value), "a"u8, value));
        Assert.True(cache.TryRead(1, hash, location, "a"u8, value));
        Assert.Equal("one"u8, value);
    }

    [Fact]
    public void No_two_pages_have_the_same_hash()
    {
        var pages = (
            from lsn in (long[])[0, 1, 2, 1L << 30, 1L << 52]
            from owner in (uint[])[0, 1, PageKey.CompanionFlag]
            from flags in (uint[])[0, PageKey.CompanionFlag, 1u << 31, PageKey.CompanionFlag | (1u << 31)]
            from number in (uint[])[0, 1, 2, PageKey.CompanionFlag - 1]
            select new PageKey(new PageOwner(lsn, owner), flags | number)).ToArray();
        Assert.Equal(pages.Length, pages.Select(page => new SipKeyHasher(7, 8).Hash(page.Span)).Distinct().Count());
    }

    [Fact]
    public void A_move_carries_only_the_copy_of_the_moved_value()
    {
        var (cache, hash, value) = (new CollectionCache(8 << 10, 8 << 10), new KeyHash(1, 2), new byte[3]);
        var (old, current, merged) = (LocationOf(1, "a"u8, value), LocationOf(2, "a"u8, value), LocationOf(3, "a"u8, value));
        cache.Put(1, hash, current, "a"u8, "new"u8);
        cache.Move(1, hash, old, merged);
        Assert.False(cache.TryRead(1, hash, merged, "a"u8, value));
        cache.Move(1, hash, current, merged);
        Assert.True(cache.TryRead(1, hash, merged, "a"u8, value));
    }

    [Theory]
    [InlineData(8 << 10, ulong.MaxValue)]
    [InlineData(64 << 10, 0x80003UL)]
    [InlineData(16 << 20, ulong.MaxValue)]
    public void Stores_on_several_threads_get_their_own_bytes_while_copies_grow_and_are_evicted(int bytes, ulong hashMask)
    {
        var (cache, hasher) = (new CollectionCache(Math.Max(8 << 10, bytes / 4), bytes), new WeakHasher(hashMask, 0));
        Parallel.For(0, 3, seed =>
        {
            var (store, random, hits) = (cache.NewStore(), new Random(seed), 0);
            var model = new Dictionary<int, (ValueLocation Location, byte[] Value)>();
            for (uint step = 0; step < 50_000; step++)
            {
                var number = random.Next(1 + random.Next(bytes / 256));
                var key = BitConverter.GetBytes(number);
                if (model.TryGetValue(number, out var known))
                {
                    var read = new byte[known.Value.Length];
                    if (cache.TryRead(store, hasher.Hash(key), known.Location, key, read))
                    {
                        Assert.True(read.AsSpan().SequenceEqual(known.Value), $"seed {seed}, step {step}");
                        hits++;
                    }
                }

                var value = new byte[random.Next(random.Next(20) == 0 ? CollectionCache.EntryBytesMax + 200 : 300)];
                random.NextBytes(value);
                model[number] = (LocationOf(step, key, value), value);
                cache.Put(store, hasher.Hash(key), model[number].Location, key, value);
            }

            if (Loops.AreFull) Assert.True(hits > 1000, $"only {hits} hits");
        });
    }

    [Theory]
    [InlineData(false, 0, 0)]
    [InlineData(true, 190, 200)]
    public void The_cache_grows_for_reads_that_miss_and_not_for_writes_of_small_pages(bool reads, int oldCopiesMin, int oldCopiesMax)
    {
        var (cache, hasher, value) = (new CollectionCache(16 << 10, 256 << 10), new SipKeyHasher(7, 8), new byte[200]);
        var keys = Enumerable.Range(0, 400).Select(BitConverter.GetBytes).ToArray();
        bool IsCached(byte[] key) => cache.TryRead(1, hasher.Hash(key), LocationOf(1, key, value), key, value);
        for (var round = 0; round < 5; round++)
        {
            foreach (var key in keys.Where(key => !reads || !IsCached(key)))
                cache.Put(1, hasher.Hash(key), LocationOf(1, key, value), key, value);
        }

        Assert.InRange(keys[..200].Count(IsCached), oldCopiesMin, oldCopiesMax);
    }

    [Theory, InlineData(false, 16 << 10), InlineData(true, 256 << 10)]
    public void Written_strings_fill_the_room_that_they_may_take_and_displace_no_copy(bool mayGrow, int capacity)
    {
        var (cache, hasher, value) = (new CollectionCache(16 << 10, 256 << 10), new SipKeyHasher(7, 8), new byte[500]);
        var keys = Enumerable.Range(0, 2000).Select(BitConverter.GetBytes).ToArray();
        var grown = keys.Sum(key => cache.PutIfRoom(1, hasher.Hash(key), LocationOf(1, key, value), key, value, 0, mayGrow));

        Assert.Equal((capacity, capacity - (16 << 10)), (cache.Capacity, grown));
        foreach (var key in keys[..(capacity / 1000)])
            Assert.True(cache.TryRead(1, hasher.Hash(key), LocationOf(1, key, value), key, value));
    }

    [Fact]
    public void A_written_page_without_room_leaves_no_older_copy_that_passes_for_the_newest()
    {
        var (cache, hash, large) = (new CollectionCache(64 << 10, 64 << 10), new KeyHash(1, 2), new byte[7000]);
        cache.Put(1, hash, LocationOf(1, Page, [1]), Page, [1], generation: 5);
        for (byte other = 0; other < 10; other++)
            cache.PutIfRoom(1, new KeyHash(9UL + other, 2), LocationOf(1, [other], large), [other], large, 5, mayGrow: true);
        cache.PutIfRoom(1, hash, LocationOf(2, Page, large), Page, large, generation: 5, mayGrow: true);
        Assert.False(cache.TryReadNewest(1, hash, Page, 5, new ArrayBufferWriter<byte>()));
    }

    [Theory, InlineData(16_000, true), InlineData(64 << 10, true), InlineData(70_000, false)]
    public void A_large_value_has_a_whole_copy_up_to_the_size_of_a_string_without_pages(int bytes, bool isCached)
    {
        var (cache, value, read) = (new CollectionCache(2 << 20, 2 << 20), new byte[bytes], new byte[bytes]);
        for (uint step = 0; step < 200; step++)
        {
            var key = BitConverter.GetBytes(step % 50);
            new Random((int)step).NextBytes(value);
            cache.Put(1, new KeyHash(step % 50, 2), LocationOf(step, key, value), key, value);
            Assert.Equal(isCached, cache.TryRead(1, new KeyHash(step % 50, 2), LocationOf(step, key, value), key, read));
            Assert.Equal(isCached, read.AsSpan().SequenceEqual(value));
        }
    }

    [Fact]
    public void Growing_loses_no_copy_and_stops_at_the_limit()
    {
        var (cache, hasher, value) = (new CollectionCache(16 << 10, 1 << 20), new SipKeyHasher(7, 8), new byte[500]);
        var keys = Enumerable.Range(0, 4000).Select(BitConverter.GetBytes).ToArray();
        bool IsCached(byte[] key) => cache.TryRead(1, hasher.Hash(key), LocationOf(1, key, value), key, value);
        void Read(byte[][] some)
        {
            foreach (var key in some.Where(key => !IsCached(key)))
                cache.Put(1, hasher.Hash(key), LocationOf(1, key, value), key, value);
        }

        Read(keys[..500]);
        Assert.All(keys[..500], key => Assert.True(IsCached(key)));
        Read(keys);
        Assert.Equal(1 << 20, cache.Capacity);
        cache.LimitTo(100 << 10);
        Read(keys);
        Assert.Equal(96 << 10, cache.Capacity);
        Assert.InRange(cache.Bytes, 90 << 10, 96 << 10);
    }

    [Fact]
    public void No_outdated_page_returns_while_another_thread_shrinks_the_cache_and_misses_grow_it()
    {
        var (cache, hasher, isDone) = (new CollectionCache(8 << 10, 128 << 10), new SipKeyHasher(7, 8), false);
        Parallel.Invoke(Resize, () => Use(store: 1), () => Use(store: 2));

        void Resize()
        {
            for (var random = new Random(0); !Volatile.Read(ref isDone); Thread.Yield())
                cache.LimitTo(random.Next(2) == 0 ? 128 << 10 : random.Next(128 << 10));
        }

        void Use(uint store)
        {
            var (random, newest, found, hits) = (new Random((int)store), new byte[200], new ArrayBufferWriter<byte>(), 0);
            try
            {
                for (var step = 0; step < 200_000; step++, found.Clear())
                {
                    var number = random.Next(newest.Length);
                    var (key, value) = (BitConverter.GetBytes(number), new byte[200]);
                    if (cache.TryReadNewest(store, hasher.Hash(key), key, generation: 1, found) && ++hits > 0)
                        Assert.Equal(newest[number], found.WrittenSpan[^1]);
                    cache.TryRead(store, hasher.Hash(key), LocationOf(1, key, value), key, value);
                    value[^1] = ++newest[number];
                    cache.Put(store, hasher.Hash(key), LocationOf(1, key, value), key, value, generation: 1);
                }

                Assert.True(hits > 100, $"only {hits} hits");
            }
            finally
            {
                Volatile.Write(ref isDone, true);
            }
        }
    }

    [Fact]
    public void A_string_that_a_worker_has_read_is_read_again_without_its_file()
    {
        using var harness = new StoreHarness(1);
        harness.Append(new ModelOperation("key", Bytes("one")));
        harness.Flush();
        harness.CrashAndReopen();
        var (store, value) = (harness.Store, new byte[3]);
        var (hash, location) = (store.HashOf("key"u8), store.Find("key"u8).Location);
        store.ReadWholeFromDisk(location, "key"u8, value);
        harness.Files.Halt();
        Assert.Equal(ValueReadOutcome.Copied, store.ReadWholeFromMemory(hash, location, "key"u8, value = new byte[3]));
        Assert.Equal("one"u8, value);
    }

    [Theory, InlineData(1, 3, true), InlineData(100, 10, true), InlineData(6, 3_900, true), InlineData(3, 16 << 10, false)]
    public void Written_strings_are_in_the_cache_at_their_commit_unless_they_are_large(int count, int bytes, bool areCached)
    {
        using var harness = new StoreHarness(1, cache: new CollectionCache(4 << 20, 4 << 20));
        var (store, value) = (harness.Store, new byte[bytes]);
        var state = (KeyState)typeof(ShardStore).GetField("_state", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(store)!;
        for (var i = 0; i < count; i++)
            store.AppendPut(harness.Term, harness.Now, session: default, Bytes($"key{i}"), Bytes($"{i}".PadRight(bytes)));

        store.AdvanceCommit(store.LastLsn);

        Assert.Equal(areCached, state.Cache!.Bytes > 0);
        for (var i = 0; areCached && i < count; i++)
        {
            var key = Bytes($"key{i}");
            Assert.True(state.Cache.TryRead(state.NumberInCache, store.HashOf(key), store.Find(key).Location, key, value));
            Assert.Equal(Bytes($"{i}".PadRight(bytes)), value);
        }
    }

    [Fact]
    public void The_index_loses_less_than_a_hundredth_of_the_buckets_that_fill_a_ring()
    {
        var (cache, hasher, value) = (new CollectionCache(CacheRing.BytesMax, CacheRing.BytesMax), new SipKeyHasher(7, 8), new byte[280]);
        var keys = Enumerable.Range(0, 6000).Select(BitConverter.GetBytes).ToArray();
        foreach (var key in keys)
            cache.Put(1, hasher.Hash(key), LocationOf(1, key, value), key, value);
        Assert.InRange(keys.Count(key => !cache.TryRead(1, hasher.Hash(key), LocationOf(1, key, value), key, value)), 0, keys.Length / 100);
    }

    [Fact]
    public void A_copy_that_was_read_stays_for_another_round_after_it_has_grown()
    {
        var (cache, hasher, value) = (new CollectionCache(64 << 10, 64 << 10), new SipKeyHasher(7, 8), new byte[1000]);
        cache.Put(1, hasher.Hash(Page), LocationOf(1, Page, []), Page, []);
        Assert.True(cache.TryRead(1, hasher.Hash(Page), LocationOf(1, Page, []), Page, []));
        foreach (var key in Enumerable.Range(0, 90).Select(BitConverter.GetBytes).Prepend(Page))
            cache.Put(1, hasher.Hash(key), LocationOf(2, key, value), key, value);
        Assert.True(cache.TryRead(1, hasher.Hash(Page), LocationOf(2, Page, value), Page, value));
    }

    [Fact]
    public void Copies_that_are_read_outlast_a_stream_of_copies_that_are_only_written()
    {
        var (cache, hasher, value) = (new CollectionCache(256 << 10, 256 << 10), new SipKeyHasher(7, 8), new byte[1000]);
        void Put(byte[] key) => cache.Put(1, hasher.Hash(key), LocationOf(1, key, value), key, value);
        bool IsCached(byte[] key) => cache.TryRead(1, hasher.Hash(key), LocationOf(1, key, value), key, value);
        var keys = Enumerable.Range(0, 2000).Select(BitConverter.GetBytes).ToArray();
        for (var i = 0; i < keys.Length; i++)
        {
            Put(keys[i]);
            for (var read = 0; read <= Math.Min(i, 100); read += 10)
                Assert.True(IsCached(keys[read]), $"copy {read} is gone after {i} copies");
        }

        Assert.False(IsCached(keys[1]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_page_that_is_read_without_a_lookup_is_the_one_that_a_lookup_finds(int seed)
    {
        using var harness = new StoreHarness(seed, segmentBytes: 1 << 20);
        var (random, hits) = (new Random(seed), 0);
        var pages = Enumerable.Range(0, 4).Select(number => new PageKey(new PageOwner(1, 0), (uint)number).Span.ToArray()).ToArray();
        for (var step = 0; step < Loops.Of(3000); step++)
        {
            ChangeOrRead(harness, random, pages[random.Next(pages.Length)]);
            foreach (var page in pages)
            {
                var cached = new ArrayBufferWriter<byte>();
                if (!harness.Store.TryReadCachedPage(harness.Store.HashOf(page), page, cached))
                    continue;
                hits++;
                var lookup = harness.Store.Find(page);
                Assert.True(lookup.Found, $"step {step}");
                var stored = new byte[lookup.ValueLength(page.Length)];
                Assert.Equal(ValueReadOutcome.Copied, harness.Store.ReadFromDisk(lookup.Location, page, stored));
                Assert.True(cached.WrittenSpan.SequenceEqual(stored), $"step {step}");
            }
        }

        if (Loops.AreFull) Assert.True(hits > 1000, $"only {hits} hits");
    }

    [Fact]
    public void A_truncated_page_gives_way_to_the_one_before_it_and_to_its_replacement()
    {
        using var harness = new StoreHarness(1);
        var kept = Write(harness, "one");
        Write(harness, "two");
        Assert.Equal("two"u8, Read(harness));
        harness.TruncateStore(kept);
        Assert.Equal("one"u8, Read(harness));
        Write(harness, "two");
        harness.TruncateStore(kept);
        // As on a follower, this write leaves no copy.
        harness.Store.AppendPut(harness.Term, harness.Now, session: default, Page, "six"u8);
        Assert.Equal("six"u8, Read(harness));
    }

    [Fact]
    public void A_committed_read_does_not_see_the_copy_of_a_pending_page()
    {
        using var harness = new StoreHarness(1);
        harness.Store.AdvanceCommit(Write(harness, "one"));
        Write(harness, "two");
        Assert.Equal("one"u8, Read(harness, harness.Store.FindCommitted(Page)));
        Assert.Equal("two"u8, Read(harness));
    }

    [Fact]
    public void A_store_that_opens_after_a_power_loss_does_not_see_copies_of_lost_records()
    {
        using var harness = new StoreHarness(1);
        harness.CrashAndReopen();
        Write(harness, "one");
        var lost = harness.Store.Find(Page).Location;
        harness.CrashAndReopen();
        harness.Store.AppendPut(harness.Term, harness.Now, session: default, Page, "two"u8);
        Assert.Equal(lost, harness.Store.Find(Page).Location);
        Assert.Equal("two"u8, Read(harness));
    }

    [Fact]
    public void A_merged_page_is_read_without_its_file()
    {
        using var harness = new StoreHarness(1, merge: MergeBench.Eager);
        Write(harness, "one");
        var written = harness.Store.Find(Page).Location;
        for (var i = 0; i < 100; i++)
            harness.Store.AppendPut(harness.Term, harness.Now, session: default, "garbage"u8, new byte[1000]);
        harness.Store.RequestFlush();
        harness.Idle(2);
        harness.Store.AdvanceCommit(harness.Store.LastLsn);
        harness.Store.ReleaseBelow(new Lsn(long.MaxValue));
        for (var i = 0; i < 400; i++)
        {
            harness.Idle(4);
            harness.Store.ReclaimMemory();
        }

        Assert.NotEqual(written, harness.Store.Find(Page).Location);
        harness.Files.Halt();
        Assert.Equal("one"u8, Read(harness));
    }

    private static void ChangeOrRead(StoreHarness harness, Random random, byte[] page)
    {
        var (store, term, now) = (harness.Store, harness.Term, harness.Now);
        var value = new byte[random.Next(10) == 0 ? CollectionCache.EntryBytesMax : random.Next(1, 100)];
        random.NextBytes(value);
        var kind = random.Next(5) == 0 ? KeyOperationKind.Delete : KeyOperationKind.Put;
        var choice = random.Next(30);
        if (choice == 0)
            store.AppendPut(term, now, session: default, page, value);
        else if (choice == 1)
            store.AppendDelete(term, now, session: default, page);
        else if (choice == 2)
            store.AppendFlushKeys(term, now, session: default);
        else if (choice == 3 && store.LastLsn > store.CommitLsn)
            harness.TruncateStore(new Lsn(random.NextInt64(store.CommitLsn.Value, store.LastLsn.Value)));
        else if (choice < 6)
            store.AdvanceCommit(store.LastLsn);
        else if (choice < 16)
            store.AppendKeys(term, now, session: default, [.. page, .. value], [new(kind, 0, page.Length, page.Length, value.Length)]);
        else if ((choice < 20 ? store.FindCommitted(page) : store.Find(page)) is { Found: true } lookup)
            store.ReadWholeFromMemory(store.HashOf(page), lookup.Location, page, new byte[lookup.ValueLength(page.Length)], choice >= 20);
    }

    private static ValueLocation LocationOf(uint offset, ReadOnlySpan<byte> key, byte[] value) =>
        new(1, offset, KeyOperationFormat.HeaderBytes(false) + key.Length + value.Length, hasExpiry: false);

    private static Lsn Write(StoreHarness harness, string value) => harness.Store.AppendKeys(
        harness.Term, harness.Now, session: default, [.. Page, .. Bytes(value)],
        [new KeyOperation(KeyOperationKind.Put, 0, Page.Length, Page.Length, value.Length)]).Lsn;

    private static byte[] Read(StoreHarness harness, KeyLookup? lookup = null)
    {
        var location = (lookup ?? harness.Store.Find(Page)).Location;
        var value = new byte[location.ValueLength(Page.Length)];
        var outcome = harness.Store.ReadWholeFromMemory(harness.Store.HashOf(Page), location, Page, value);
        if (outcome == ValueReadOutcome.NotInMemory)
            outcome = harness.Store.ReadFromDisk(location, Page, value);
        Assert.Equal(ValueReadOutcome.Copied, outcome);
        return value;
    }
}
