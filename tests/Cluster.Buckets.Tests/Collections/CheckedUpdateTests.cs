namespace Cluster.Buckets.Tests.Collections;

/// <summary>Updates whose values only the application's code, or only one document, can take.</summary>
public sealed class CheckedUpdateTests : StoreTest
{
    private DocumentCollection<Item> Items => Store.Collection<Item>();

    [Fact]
    public async Task A_computed_value_that_the_class_would_reject_or_change_is_refused_with_its_document()
    {
        await Items.InsertManyAsync([new() { Stock = 5 }, new() { Stock = 0 }]);
        var refusal = await FailsAsync(BucketError.InvalidInput, () => Items.UpdateAllAsync(Take(1)));
        Assert.Equal((new BsonInt32(2), null), (refusal.DocumentId, refusal.CommandIndex));
        await FailsAsync(BucketError.InvalidInput, () => Items.OrderBy(item => item.Stock).UpdateFirstAsync(Take(1)));
        await FailsAsync(BucketError.InvalidInput, () => Items.UpdateAllAsync(u => u.Increment(item => item.Floor, 13)));
        await FailsAsync(BucketError.InvalidInput, () => Items.UpdateAllAsync(u => u.Increment(item => item.Reserved, 1)));
        Assert.Equal(2, await Items.UpdateAllAsync(u => u.Increment(item => item.Floor, 12)));
        Assert.Equal(4, (await Items.Where(item => item.Stock > 0).UpdateFirstAsync(Take(1)))!.Stock);
        Assert.Equal(0, await Items.Where(item => item.Stock > 9).UpdateAllAsync(Take(1)));
    }

    [Fact]
    public async Task A_given_value_that_breaks_a_rule_across_members_is_refused_and_a_set_may_change_its_order()
    {
        await Items.InsertAsync(new() { Stock = 5, Reserved = 3, Tags = ["b"] });
        await FailsAsync(BucketError.InvalidInput, () => Items.UpdateAllAsync(u => u.Set(item => item.Stock, 2)));
        var changed = await Items.UpdateFirstAsync(u => u.Set(item => item.Stock, 3).Add(item => item.Tags, "a"));
        Assert.Equal((3, "a,b"), (changed!.Stock, string.Join(',', changed.Tags)));
    }

    [Fact]
    public async Task Concurrent_decrements_take_exactly_the_stock()
    {
        await Items.InsertAsync(new() { Stock = 20 });
        bool[] results = await Task.WhenAll(Enumerable.Range(0, 30).Select(async _ =>
        {
            try
            {
                return await Items.UpdateAllAsync(Take(1)) == 1;
            }
            catch (BucketException e) when (e.Error == BucketError.InvalidInput)
            {
                return false;
            }
        }));
        Assert.Equal((20, 0), (results.Count(isDone => isDone), (await Items.GetAsync(1))!.Stock));
    }

    [Fact]
    public async Task An_update_of_a_batch_is_checked_after_the_writes_before_it()
    {
        await Items.InsertAsync(new() { Stock = 1 });
        var twice = Store.CreateBatch().UpdateAll(Items, Take(1)).UpdateAll(Items, Take(1));
        Assert.Equal(1, (await FailsAsync(BucketError.InvalidInput, () => twice.CommitAsync())).CommandIndex);
        var added = new Item { Stock = 7 };
        await Store.CreateBatch().UpdateAll(Items, Take(-9), expect: 1).Insert(Items, added).UpdateAll(Items, Take(5), expect: 2)
            .Replace(Items, new Item { Id = 1, Stock = 50 }).UpdateAll(Items.Where(item => item.Stock > 9), Take(40)).CommitAsync();
        Assert.Equal([(1, 10), (added.Id, 2)], (await Items.ToListAsync()).Select(item => (item.Id, item.Stock)));
    }

    [Fact]
    public async Task A_new_object_of_a_checked_batch_is_not_taken_for_another_document()
    {
        await Items.InsertManyAsync([new() { Stock = 1 }, new() { Stock = 1 }]);
        await Store.CreateBatch().Insert(Items, new Item { Stock = 9 }).Replace(Items, new Item { Id = 1, Stock = 2 })
            .UpdateAll(Items.Where(item => item.Stock == 9), Take(1), expect: 1).CommitAsync();
        await Store.CreateBatch().Insert(Items, new Item { Stock = 9 })
            .UpdateAll(Items.Where(item => item.Id > 3), Take(2), expect: 1).CommitAsync();
        int reserved = (int)await Items.NextIdAsync();
        await Store.CreateBatch().Insert(Items, new Item { Stock = 5 }).Insert(Items, new Item { Id = reserved, Stock = 6 })
            .UpdateAll(Items, Take(1), expect: 6).CommitAsync();
        Assert.Equal([1, 0, 7, 6, 5, 4], (await Items.OrderBy(item => item.Id).ToListAsync()).Select(item => item.Stock));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_batch_checks_the_first_of_several_ties_that_the_store_will_take(bool hasIndex)
    {
        if (hasIndex) await Items.EnsureIndexAsync(item => item.Floor);
        await Items.InsertManyAsync([new() { Id = 9, Stock = 1, Floor = 5 }, new() { Id = 2, Stock = 0 }]);
        var first = Items.Where(item => item.Floor == 0).OrderBy(item => item.Share).Take(1);
        await Store.CreateBatch().Replace(Items, new Item { Id = 9, Stock = 3 }).UpdateAll(first, Take(1)).CommitAsync();
        var breaking = Store.CreateBatch().UpdateAll(first, Take(2)).UpdateAll(first, u => u.Increment(item => item.Reserved, 1));
        Assert.Equal(new BsonInt32(9), (await FailsAsync(BucketError.InvalidInput, () => breaking.CommitAsync())).DocumentId);
        Assert.Equal([0, 2], (await Items.OrderBy(item => item.Id).ToListAsync()).Select(item => item.Stock));
    }

    [Fact]
    public async Task A_batch_is_checked_with_the_ids_that_the_store_will_give()
    {
        await Items.NextIdAsync();
        await Items.NextIdAsync();
        var third = Items.Where(item => item.Id == 3);
        var breaking = Store.CreateBatch().Insert(Items, new Item { Stock = 5, Reserved = 4 })
            .UpdateAll(third, u => u.Set(item => item.Stock, 3));
        Assert.Equal(new BsonInt32(3), (await FailsAsync(BucketError.InvalidInput, () => breaking.CommitAsync())).DocumentId);
        await Store.CreateBatch().Insert(Items, new Item { Stock = 5 }).UpdateAll(third, Take(1), expect: 1).CommitAsync();
        Assert.Equal((3, 4), (await Items.ToListAsync()).Select(item => (item.Id, item.Stock)).Single());
        Assert.Equal(2, (await Items.GetChangeCursorAsync()).Sequence);
    }

    [Fact]
    public async Task A_batch_is_checked_on_the_match_that_an_index_gives_first()
    {
        await Items.EnsureIndexAsync(item => item.Floor);
        await Items.InsertManyAsync([new() { Floor = 9 }, new() { Floor = 2, Stock = 5 }]);
        var any = Items.Where(item => item.Floor > 1).Take(1);
        await Store.CreateBatch().Insert(Items, new Item()).UpdateAll(any, Take(1)).CommitAsync();
        Assert.Equal([0, 4, 0], (await Items.ToListAsync()).Select(item => item.Stock));
    }

    [Fact]
    public async Task A_batch_is_checked_on_more_matches_than_one_reply_holds()
    {
        await Items.InsertManyAsync(Enumerable.Range(0, 6).Select(_ => new Item { Stock = 1, Tags = [new string('x', 3 << 20)] }));
        var added = Store.CreateBatch().Insert(Items, new Item { Stock = 1, Reserved = 1 }).UpdateAll(Items.Take(7), Take(1));
        Assert.Equal(new BsonInt32(7), (await FailsAsync(BucketError.InvalidInput, () => added.CommitAsync())).DocumentId);
    }

    [Fact]
    public async Task A_large_increment_succeeds_although_another_writer_follows_each_check()
    {
        var meters = Store.Collection<Meter>();
        await meters.InsertAsync(new());
        const long Step = 5_000_000_000;
        var others = Store.Collection<PlainMeter>(nameof(Meter));
        long interferences = 0;
        Meter.OnLoad.Value = bytes =>
        {
            if (bytes != (interferences + 1) * Step) return;
            interferences++;
            others.UpdateAllAsync(u => u.Increment(meter => meter.Bytes, Step)).GetAwaiter().GetResult();
        };
        await meters.UpdateAllAsync(u => u.Increment(meter => meter.Bytes, Step));
        Assert.InRange(interferences, 1, 9);
        Assert.Equal((interferences + 1) * Step, (await others.GetAsync(1))!.Bytes);
    }

    [Fact]
    public async Task An_update_is_checked_again_as_long_as_other_writers_outrun_it()
    {
        var (meters, others) = (Store.Collection<Meter>(), Store.Collection<PlainMeter>(nameof(Meter)));
        await meters.InsertAsync(new());
        const long Step = 10, Rounds = 120;
        long interferences = 0;
        Meter.OnLoad.Value = bytes =>
        {
            ArgumentOutOfRangeException.ThrowIfNotEqual(bytes % Step, 0); // No range can be widened.
            if (bytes != (interferences + 1) * Step || interferences == Rounds) return;
            interferences++;
            others.UpdateAllAsync(u => u.Increment(meter => meter.Bytes, Step)).GetAwaiter().GetResult();
        };
        await meters.UpdateAllAsync(u => u.Increment(meter => meter.Bytes, Step));
        Assert.Equal((Rounds + 1) * Step, (await others.GetAsync(1))!.Bytes);
    }

    [Fact]
    public async Task A_checked_update_stores_NaN()
    {
        await Items.InsertAsync(new());
        var changed = await Items.UpdateFirstAsync(u => u.Set(item => item.Share, item => (double)item.Reserved / item.Stock));
        Assert.Equal(double.NaN, changed!.Share);
    }

    [Fact]
    public async Task A_random_value_is_refused_only_for_a_second_document()
    {
        var notes = Store.Collection<Note>();
        await notes.InsertManyAsync([new(0, ""), new(0, "")]);
        Action<UpdateBuilder<Note>>[] updates =
        [
            u => u.Set(note => note.Text, note => Guid.NewGuid().ToString()),
            u => u.Set(note => note.Text, note => note.Text + Random.Shared.Next(9)),
        ];
        foreach (var update in updates)
        {
            Assert.StartsWith("cannot translate", (await FailsAsync(BucketError.InvalidInput, () => notes.UpdateAllAsync(update))).Message);
            var batch = Store.CreateBatch().UpdateAll(notes.Take(1), update).UpdateAll(notes.Skip(1), update).UpdateAll(notes, update);
            Assert.Equal(2, (await FailsAsync(BucketError.InvalidInput, () => batch.CommitAsync())).CommandIndex);
            Assert.Equal(1, await notes.Where(note => note.Id == 1).UpdateAllAsync(update));
            Assert.NotNull(await notes.UpdateFirstAsync(update));
        }

        Assert.Equal("", (await notes.GetAsync(2))!.Text);
        await FailsAsync(BucketError.InvalidInput, () => notes.OrderBy(note => Guid.NewGuid()).ToListAsync());
    }

    private static Action<UpdateBuilder<Item>> Take(int count) => u => u.Increment(item => item.Stock, -count);

    private sealed record Note(int Id, string Text);

    private sealed record PlainMeter(int Id, long Bytes);

    private sealed class Meter
    {
        public static readonly AsyncLocal<Action<long>?> OnLoad = new();

        public int Id { get; set; }

        public long Bytes
        {
            get;
            set
            {
                OnLoad.Value?.Invoke(value);
                field = value;
            }
        }
    }

    private sealed class Item
    {
        public int Id { get; set; }

        public int Stock { get; set => field = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value)); }

        public int Reserved { get; set => field = value <= Stock ? value : throw new InvalidOperationException("more than the stock"); }

        public int Floor { get; set => field = value == 13 ? 14 : value; }

        public double Share { get; set; }

        public SortedSet<string> Tags { get; set; } = [];
    }
}
