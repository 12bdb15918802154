using System.Linq.Expressions;

namespace Cluster.Buckets.Tests.Collections;

public sealed class LargeCallTests : StoreTest
{
    [Fact]
    public async Task A_watcher_that_keeps_up_gets_every_change_of_a_large_write_and_the_changes_shrink_again()
    {
        var bucket = Open("small", Manual with { ChangeBytes = 4000 });
        var store = DocumentStore.For(bucket);
        var rows = store.Collection<Row>();
        var first = await rows.GetChangeCursorAsync();
        Func<Task>[] largeWrites =
        [
            () => rows.InsertManyAsync(Enumerable.Range(0, 500).Select(_ => new Row(0, 0))),
            () => rows.UpdateAllAsync(u => u.Increment(row => row.Value, 1)),
            () => Enumerable.Range(1, 500).Aggregate(store.CreateBatch(), (batch, id) => batch.Replace(rows, new(id, 7))).CommitAsync(),
        ];
        foreach (var write in largeWrites)
        {
            var cursor = await rows.GetChangeCursorAsync();
            await rows.InsertAsync(new(0, 0));
            await write();
            long count = await rows.CountAsync();
            for (int i = 0; i < 10; i++) await rows.InsertAsync(new(0, 0));
            long last = (await rows.GetChangeCursorAsync()).Sequence;
            Assert.InRange(last - cursor.Sequence, 500, count + 11);
            Assert.Equal(last, (await rows.WatchAsync(cursor).Take((int)(last - cursor.Sequence)).LastAsync()).Cursor.Sequence);
        }

        for (int i = 0; i < 600; i++) await rows.ReplaceAsync(new(1, i));
        await FailsAsync(BucketError.ChangeGap, async () => await rows.WatchAsync(first).FirstAsync());
        Assert.InRange(bucket.ReadChanges(nameof(Row), after: null).Count, 100, 130);
        var foreign = new ChangeCursor(bucket.ReadChanges(nameof(Row), after: null)[0].Sequence - 1, Checksum: 1);
        await FailsAsync(BucketError.ChangeGap, async () => await rows.WatchAsync(foreign).FirstAsync());
        bucket.Verify();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_chain_of_thousands_of_conditions_is_translated_and_each_operand_is_visited_a_few_times(bool isRightDeep)
    {
        var rows = Store.Collection<Row>();
        await rows.InsertManyAsync([new(0, 5), new(0, 6), new(0, -2)]);
        var row = Expression.Parameter(typeof(Row));
        var value = Expression.Property(row, nameof(Row.Value));
        var counter = new CountedZero();
        var chain = Enumerable.Range(0, 20_000)
            .Select(i => (Expression)Expression.Equal(value, i % 1000 == 0 ? counter : Expression.Constant(2 * i)))
            .Aggregate((all, next) => isRightDeep ? Expression.OrElse(next, all) : Expression.OrElse(all, next));
        Assert.Equal([new(2, 6)], await rows.Where(Expression.Lambda<Func<Row, bool>>(chain, row)).ToListAsync());
        Assert.InRange(counter.Visits, 20, 20 * 10);
    }

    private sealed record Row(int Id, int Value);

    private sealed class CountedZero : Expression
    {
        public int Visits { get; private set; }

        public override ExpressionType NodeType => ExpressionType.Extension;

        public override Type Type => typeof(int);

        public override bool CanReduce => true;

        public override Expression Reduce() => Constant(0);

        protected override Expression VisitChildren(ExpressionVisitor visitor)
        {
            Visits++;
            return this;
        }
    }
}
