namespace Cluster.Buckets.Tests.Collections;

/// <summary>Updates whose values only the application's code, or only one document, can take.</summary>
public sealed class CheckedUpdateTests : StoreTest
{
    private DocumentCollection<Item> Items => Store.Collection<Item>();

    private DocumentCollection<Meter> Meters => Store.Collection<Meter>();

    private DocumentCollection<PlainMeter> Others => Store.Collection<PlainMeter>(nameof(Meter));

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
    public async Task An_update_of_a_batch_is_refused_only_if_an_earlier_write_changes_its_matches()
    {
        await Items.InsertManyAsync([new() { Stock = 5 }, new() { Stock = 5 }]);
        var (first, second) = (Items.Where(item => item.Id == 1), Items.Where(item => item.Id == 2));
        DocumentBatch[] refused =
        [
            Store.CreateBatch().UpdateAll(first, Take(1)).UpdateAll(Items, Take(1)),
            Store.CreateBatch().Insert(Items, new Item { Stock = 7 }).UpdateAll(Items, Take(1), expect: 3),
            Store.CreateBatch().Delete(Items, 2).UpdateAll(Items, Take(1)),
            Store.CreateBatch().Insert(Items, new Item()).UpdateAll(Items.OrderByDescending(item => item.Id).Take(1), Take(1)),
        ];
        foreach (var batch in refused)
            Assert.Equal(1, (await FailsAsync(BucketError.InvalidInput, () => batch.CommitAsync())).CommandIndex);
        await FailsAsync(BucketError.UnexpectedCount, () => Store.CreateBatch().UpdateAll(Items, Take(1), expect: 1).CommitAsync());

        await Store.CreateBatch().Insert(Items, new Item()).UpdateAll(first, Take(1), expect: 1).UpdateAll(second, Take(2)).CommitAsync();
        Assert.Equal([4, 3, 0], (await Items.ToListAsync()).Select(item => item.Stock));
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_update_that_needs_more_than_one_request_is_refused()
    {
        await Items.InsertManyAsync(Enumerable.Range(0, 6).Select(_ => new Item { Stock = 1, Tags = [new string('x', 3 << 20)] }));
        Assert.Contains("one request", (await FailsAsync(BucketError.InvalidInput, () => Items.UpdateAllAsync(Take(1)))).Message);
        Assert.Equal(1, (await Items.GetAsync(1))!.Stock);
    }

    [Fact]
    public async Task An_update_starts_again_after_another_writer_and_gives_a_setter_only_real_values()
    {
        await Meters.InsertAsync(new() { Bytes = 10 });
        var seen = new HashSet<long>();
        Meter.OnLoad.Value = bytes =>
        {
            if (seen.Add(bytes) && bytes == 11) Wait(Others.UpdateAllAsync(u => u.Increment(meter => meter.Bytes, 100)));
        };
        await Meters.UpdateAllAsync(u => u.Increment(meter => meter.Bytes, 1));
        Assert.Equal([10, 11, 110, 111], seen.Where(bytes => bytes != 0).Order());
        Assert.Equal(111, (await Others.GetAsync(1))!.Bytes);
    }

    [Fact]
    public async Task A_rule_across_members_holds_although_another_writer_changes_the_second()
    {
        await Meters.InsertAsync(new() { Bytes = 1, Limit = 9 });
        OnFirstLoadOf(5, () => Others.UpdateAllAsync(u => u.Set(meter => meter.Limit, 3)));
        await FailsAsync(BucketError.InvalidInput, () => Meters.UpdateAllAsync(u => u.Set(meter => meter.Bytes, 5)));
        Assert.Equal(new(1, 1, 3), await Others.GetAsync(1));
    }

    [Fact]
    public async Task A_delete_starts_again_if_a_candidate_appears_or_changes()
    {
        await Others.InsertManyAsync([new(1, 7, null), new(2, 8, null)]);
        OnFirstLoadOf(8, () => Others.InsertAsync(new(3, 7, null)));
        Assert.Equal(2, await Meters.Where(meter => meter.Bytes == 7).DeleteAllAsync());
        await Others.InsertAsync(new(4, 7, null));
        OnFirstLoadOf(7, () => Store.CreateBatch().Replace(Others, new(2, 7, null)).Replace(Others, new(4, 6, null)).CommitAsync());
        Assert.Equal(1, await Meters.Where(meter => meter.Bytes == 7).DeleteAllAsync());
        Assert.Equal([4], (await Others.ToListAsync()).Select(meter => meter.Id));
    }

    [Fact]
    public async Task An_update_of_the_first_match_starts_again_if_another_takes_its_place()
    {
        await Others.InsertManyAsync([new(5, 7, null), new(6, 7, null)]);
        OnFirstLoadOf(7, () => Others.InsertAsync(new(2, 7, null)));
        var first = await Meters.Where(meter => meter.Bytes == 7).OrderBy(meter => meter.Id)
            .UpdateFirstAsync(u => u.Set(meter => meter.Bytes, 1));
        Assert.Equal(2, first!.Id);
        Assert.Equal([1, 7, 7], (await Others.OrderBy(meter => meter.Id).ToListAsync()).Select(meter => meter.Bytes));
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

    private static void Wait(Task write) => write.GetAwaiter().GetResult();

    /// <summary>Lets another writer come between the client's read and its commit.</summary>
    private static void OnFirstLoadOf(long value, Func<Task> write)
    {
        bool hasRun = false;
        Meter.OnLoad.Value = bytes =>
        {
            if (bytes != value || hasRun) return;
            hasRun = true;
            Wait(write());
        };
    }

    private sealed record Note(int Id, string Text);

    private sealed record PlainMeter(int Id, long Bytes, long? Limit);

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
                field = Math.Abs(value);
            }
        }

        public long? Limit { get; set => field = value < Bytes ? throw new InvalidOperationException("below the bytes") : value; }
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
