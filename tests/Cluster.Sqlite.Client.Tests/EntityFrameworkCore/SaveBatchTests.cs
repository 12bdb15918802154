using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using static Cluster.Sqlite.Client.Tests.Shop;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

[Collection(nameof(TestNode))]
public sealed class SaveBatchTests(TestNode node) : IDisposable
{
    private readonly string _database = node.NewDatabase() + ";Local Reads=false";
    private readonly Relay _relay = new(node.Address);

    [Theory]
    [InlineData("", 3)]
    [InlineData("in a transaction", 2)]
    [InlineData("with MaxBatchSize", 5)]
    [InlineData("with an interceptor", 53)]
    [InlineData("with large rows", 4)]
    public async Task A_save_takes_one_request_for_each_level_and_one_to_commit(string how, int requests)
    {
        var options = new DbContextOptionsBuilder()
            .UseClusterSqlite(_database + _relay.Setting, how == "with MaxBatchSize" ? sqlite => sqlite.MaxBatchSize(20) : null);
        using var db = new Shop(how == "with an interceptor" ? options.AddInterceptors(new Watcher()) : options);
        db.Database.EnsureCreated();
        Assert.Empty(db.Lines); // The first command after a change of the schema also reads that.
        string filler = how == "with large rows" ? new('x', 30_000) : "";
        var order = db.Add(new Order { Lines = [.. Enumerable.Range(0, 50).Select(i => new Line { Product = filler + i })] }).Entity;
        using var transaction = how == "in a transaction" ? db.Database.BeginTransaction() : null;
        int before = _relay.Pipelines;
        Assert.Equal((51, requests), (await db.SaveChangesAsync(), _relay.Pipelines - before));
        Assert.Equal(order.Lines.Select(Values).Order(), db.Lines.AsNoTracking().AsEnumerable().Select(Values).Order());

        static (int, int, string) Values(Line line) => (line.Id, line.OrderId, line.Product);
    }

    [Fact]
    public async Task An_order_that_reads_and_saves_two_levels_holds_the_write_lock_for_four_requests()
    {
        await using var db = At(_database + _relay.Setting);
        await db.Database.EnsureCreatedAsync();
        db.Add(new Order());
        await db.SaveChangesAsync();
        await using var transaction = await db.Database.BeginTransactionAsync();
        int before = _relay.Pipelines;
        (await db.Orders.SingleAsync()).Version++;
        db.Add(new Order { Lines = [new(), new()] });
        await db.SaveChangesAsync();
        await transaction.CommitAsync();
        Assert.Equal(4, _relay.Pipelines - before);
        Assert.Equal((1, 2), (await db.Orders.SumAsync(order => order.Version), await db.Lines.CountAsync()));
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    [InlineData(true, true, true)]
    [InlineData(true, true, false)]
    public void A_failed_save_has_the_error_the_entries_and_the_effect_of_a_file(bool hasConflict, bool hasBadRow, bool hasSavepoints)
    {
        using var file = new Shop(new DbContextOptionsBuilder().UseSqlite("Data Source=:memory:"));
        using var cluster = At(_database);
        Assert.Equal(Outcome(file), Outcome(cluster));

        string Outcome(Shop db)
        {
            db.Database.OpenConnection();
            db.Database.EnsureCreated();
            var order = db.Add(new Order { Lines = [new(), new(), new(), new()] }).Entity;
            db.SaveChanges();
            db.Database.AutoSavepointsEnabled = hasSavepoints;
            using var transaction = db.Database.BeginTransaction();
            if (hasConflict) db.Database.ExecuteSqlRaw("DELETE FROM Lines WHERE Id = 2");
            foreach (var line in order.Lines) line.Product = hasBadRow && line.Id == 3 ? "" : "coffee";
            var error = Assert.ThrowsAny<DbUpdateException>(() => db.SaveChanges());
            var blamed = error.Entries.Select(entry => ((Line)entry.Entity).Id);
            return $"{error.GetType()} {error.Message} {string.Join(',', blamed)} {string.Join(',', db.Lines.Select(l => l.Product))}";
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Rows_after_a_suppressed_conflict_get_their_own_generated_values(bool isAsync)
    {
        using var db = new Words(new DbContextOptionsBuilder().UseClusterSqlite(_database).AddInterceptors(new Suppressor()));
        db.Database.EnsureCreated();
        Word[] words = [new(), new(), new(), new()];
        db.AddRange(words);
        db.SaveChanges();
        db.Database.ExecuteSqlRaw("DELETE FROM Word WHERE Id = 1");
        foreach (var word in words) word.Text = new('x', word.Id);
        _ = isAsync ? await db.SaveChangesAsync() : db.SaveChanges();
        Assert.Equal([0, 2, 3, 4], words.Select(word => word.Length));
    }

    [Fact]
    public async Task A_save_that_gets_no_lock_fails_as_on_a_file_and_can_be_repeated()
    {
        using var holder = At(_database);
        holder.Database.EnsureCreated();
        using var db = At(_database + ";Default Timeout=1");
        db.Add(new Order { Lines = [new()] });
        using (holder.Database.BeginTransaction())
            Assert.Equal(5, (await Assert.ThrowsAsync<ClusterSqliteException>(() => db.SaveChangesAsync())).SqliteErrorCode);
        db.Database.SetCommandTimeout(TestNode.Patience);
        Assert.Equal((2, 1), (db.SaveChanges(), holder.Lines.Count()));
    }

    [Fact]
    public void A_failure_in_the_first_batch_blames_its_row_and_undoes_the_others()
    {
        using var db = At(_database);
        db.Database.EnsureCreated();
        var order = db.Add(new Order()).Entity;
        db.SaveChanges();
        order.Lines.AddRange([new(), new() { Product = "" }, new()]);
        Assert.Same(order.Lines[1], Assert.Single(Assert.Throws<DbUpdateException>(() => db.SaveChanges()).Entries).Entity);
        Assert.Empty(db.Lines.AsNoTracking());
    }

    public void Dispose() => _relay.Dispose();

    private sealed class Watcher : DbCommandInterceptor;

    private sealed class Suppressor : SaveChangesInterceptor
    {
        public override InterceptionResult ThrowingConcurrencyException(
            ConcurrencyExceptionEventData eventData, InterceptionResult result) => InterceptionResult.Suppress();

        public override ValueTask<InterceptionResult> ThrowingConcurrencyExceptionAsync(
            ConcurrencyExceptionEventData eventData, InterceptionResult result, CancellationToken cancellationToken = default) =>
            new(InterceptionResult.Suppress());
    }

    private sealed class Words(DbContextOptionsBuilder options) : DbContext(options.Options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Word>().Property(word => word.Length).HasComputedColumnSql("length(Text)");
    }

    private sealed class Word
    {
        public int Id { get; set; }

        public string Text { get; set; } = "";

        public int Length { get; set; }
    }
}
