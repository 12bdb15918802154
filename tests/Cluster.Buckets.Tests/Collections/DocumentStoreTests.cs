namespace Cluster.Buckets.Tests.Collections;

public sealed class DocumentStoreTests : StoreTest
{
    [Fact]
    public async Task No_call_reaches_another_collection()
    {
        var (customers, sessions) = (Store.Collection<Customer>(), Store.Collection<Session>());
        var old = DateTime.UtcNow.AddDays(-90);
        await customers.EnsureIndexAsync(c => c.Created, unique: true);
        await customers.InsertAsync(new Customer { Name = "first", Created = old });
        await sessions.InsertManyAsync([new Session { Created = old }, new Session { Created = old }]);
        Assert.False(await sessions.UpsertAsync(new Session { Id = 1, Created = old }));
        Assert.Equal(2, await sessions.Where(s => s.Created < DateTime.UtcNow).DeleteAllAsync());
        Assert.True(await sessions.DropAsync());
        Assert.Equal("first", (await customers.GetAsync(1))!.Name);
        Assert.Equal(["Customer"], await Store.ListCollectionsAsync());
        Assert.Equal(1, (await customers.GetChangeCursorAsync()).Sequence);
        File.Verify();
    }

    [Fact]
    public async Task Every_kind_of_id_is_set_by_the_insert_and_finds_its_object()
    {
        await CheckAsync(new Todo(0, "a"), todo => todo.Id);
        await CheckAsync(new Keyed<Guid>(), own => own.Id);
        await CheckAsync(new Keyed<long>(), own => own.Id);
        await CheckAsync(new Keyed<string>(), own => own.Id!);
        await CheckAsync(new Keyed<ObjectId>(), own => own.Id);
        await CheckAsync(new Blog(), blog => blog.BlogId);
        await CheckAsync(new Marked(), own => own.Number);

        async Task CheckAsync<T>(T value, Func<T, object> idOf) where T : class
        {
            var collection = Store.Collection<T>($"c{Guid.NewGuid():N}");
            object unset = idOf(value);
            await collection.InsertAsync(value);
            Assert.NotEqual(unset, idOf(value));
            Assert.Equal(idOf(value), idOf((await collection.GetAsync(idOf(value)))!));
            Assert.Equal(idOf(value), (await collection.WatchAsync(0).FirstAsync()).Id);
            await FailsAsync(BucketError.DuplicateKey, () => collection.InsertAsync(value));
        }
    }

    [Fact]
    public async Task An_id_is_not_used_again_after_a_delete_a_drop_a_vacuum_or_a_reopening()
    {
        var todos = Store.Collection<Todo>();
        for (int i = 0; i < 3; i++) await todos.UpsertAsync(new Todo(0, "a"));
        await todos.InsertAsync(new Todo(7, "chosen"));
        Assert.Equal([1, 2, 3, 7], (await todos.ToListAsync()).Select(todo => todo.Id));
        await todos.DeleteAsync(7);
        Assert.Equal(8, await todos.NextIdAsync());
        await todos.DropAsync();
        File.Vacuum();
        File.Dispose();
        var next = new Todo(0, "b");
        await DocumentStore.For(Open()).Collection<Todo>().InsertAsync(next);
        Assert.Equal(9, next.Id);
    }

    [Fact]
    public async Task An_insert_fails_when_no_int_is_left()
    {
        var todos = Store.Collection<Todo>();
        await todos.InsertAsync(new Todo(int.MaxValue, "last"));
        Assert.Contains("long", (await FailsAsync(BucketError.InvalidInput, () => todos.InsertAsync(new Todo(0, "")))).Message);
        Assert.Equal(1, await todos.CountAsync());
    }

    [Fact]
    public async Task A_save_with_a_version_fails_after_any_other_change()
    {
        var todos = Store.Collection<Todo>();
        await todos.InsertAsync(new Todo(1, "a"));
        var (todo, version) = (await todos.GetVersionedAsync(1))!;
        await todos.UpdateAllAsync(u => u.Set(t => t.Title, "theirs"));
        await FailsAsync(BucketError.Conflict, () => todos.ReplaceAsync(todo with { Title = "mine" }, version));
        await FailsAsync(BucketError.Conflict, () => todos.DeleteAsync(1, version));
        await FailsAsync(BucketError.Conflict, () => todos.ReplaceAsync(new Todo(2, "missing")));
        Assert.True(await todos.DeleteAsync(1, (await todos.GetVersionedAsync(1))!.Version));
    }

    [Fact]
    public async Task A_batch_commits_in_all_collections_or_in_none()
    {
        var (todos, customers) = (Store.Collection<Todo>(), Store.Collection<Customer>());
        var customer = new Customer();
        var failing = Store.CreateBatch().Insert(customers, customer).Replace(todos, new Todo(1, "missing"));
        Assert.Equal(1, (await FailsAsync(BucketError.Conflict, () => failing.CommitAsync())).CommandIndex);
        Assert.Equal((0, 0), (customer.Id, await customers.CountAsync()));
        await Store.CreateBatch().Insert(customers, customer).Insert(todos, new Todo(0, "a")).CommitAsync();
        Assert.Equal((1, 1), (customer.Id, await todos.CountAsync()));

        var broken = Store.CreateBatch().Delete(customers, 1);
        Assert.Throws<BucketException>(() => broken.Delete(todos, "one"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => broken.CommitAsync());
    }

    [Fact]
    public async Task A_unique_index_allows_many_nulls_and_no_equal_values()
    {
        var customers = Store.Collection<Customer>();
        await customers.EnsureIndexAsync(c => c.Name, unique: true);
        await customers.InsertManyAsync([new(), new(), new() { Name = "a" }]);
        await customers.EnsureIndexAsync(c => new { c.Created, c.Name }, unique: true);
        await FailsAsync(BucketError.DuplicateKey, () => customers.InsertAsync(new() { Name = "a" }));
        await FailsAsync(BucketError.DuplicateKey, () => customers.UpdateAllAsync(u => u.Set(c => c.Name, "b")));
        Assert.Equal(2, await customers.Where(c => c.Name == null).CountAsync());
        await customers.UpdateAllAsync(u => u.Set(c => c.Name, null));
        File.Verify();
    }

    [Fact]
    public async Task A_watcher_gets_the_changes_of_its_collection_and_a_gap_after_a_drop()
    {
        var todos = Store.Collection<Todo>();
        await using var changes = todos.WatchAsync(await todos.GetChangeCursorAsync()).GetAsyncEnumerator();
        var first = changes.MoveNextAsync();
        await Store.Collection<Customer>().InsertAsync(new Customer());
        await todos.InsertAsync(new Todo(5, "a"));
        Assert.True(await first);
        Assert.Equal((BucketChangeKind.Insert, 5), (changes.Current.Kind, changes.Current.Id));
        await todos.DropAsync();
        await FailsAsync(BucketError.ChangeGap, async () => await changes.MoveNextAsync());
    }

    [Fact]
    public async Task A_replica_has_the_collections()
    {
        await Store.Collection<Todo>().InsertAsync(new Todo(1, "a"));
        var replica = Open("replica");
        CatchUp(File, replica);
        AssertSamePages(File, replica);
        Assert.Equal(new Todo(1, "a"), await DocumentStore.For(replica).Collection<Todo>().GetAsync(1));
    }

    [Fact]
    public async Task A_bucket_has_either_documents_or_collections_and_says_which()
    {
        await Store.Collection<Todo>().InsertAsync(new Todo(1, "a"));
        Action[] calls =
            [() => File.Count(), () => File.Get(1), () => File.Insert("{}"), () => File.Delete("{}"), () => File.ReadChanges()];
        Assert.All(calls, call => Assert.Contains("has collections", Fails(BucketError.InvalidInput, call).Message));

        var older = Open("older");
        older.Insert("{}");
        var todos = DocumentStore.For(older).Collection<Todo>();
        Assert.Contains("ConvertBucketAsync", (await FailsAsync(BucketError.InvalidInput, () => todos.CountAsync())).Message);
        await FailsAsync(BucketError.InvalidInput, () => todos.InsertAsync(new Todo(0, "")));
    }

    [Fact]
    public void Two_classes_of_one_name_do_not_share_a_collection_unasked()
    {
        Store.Collection<Session>();
        Assert.Contains("would share", Fails(BucketError.InvalidInput, () => Store.Collection<Other.Session>()).Message);
        Fails(BucketError.InvalidInput, () => Store.Collection<Keyed<int>>());
        Fails(BucketError.InvalidInput, () => Store.Collection<Todo>("~staged"));
    }

    [Fact]
    public async Task The_golden_file_has_its_collections()
    {
        File.Dispose();
        var golden = OpenGolden("collections");
        golden.Verify();
        var customers = DocumentStore.For(golden).Collection<Customer>();
        var found = Assert.Single(await customers.Where(c => c.Name == "Ada").ToListAsync());
        Assert.Equal((1, "2026-01-31T12:00:00.0000001Z"), (found.Id, $"{found.Created:O}"));
        Assert.Equal((2, 4), (await customers.Where(c => c.Name == null).CountAsync(), await customers.NextIdAsync()));
        Assert.Equal(8, await DocumentStore.For(golden).Collection<Todo>().NextIdAsync());
    }

    private sealed record Todo(int Id, string Title);

    private sealed class Customer
    {
        public int Id { get; set; }

        public string? Name { get; set; }

        public DateTime Created { get; set; }
    }

    private sealed class Session
    {
        public int Id { get; set; }

        public DateTime Created { get; set; }
    }

    private sealed class Keyed<TId>
    {
        public TId? Id { get; init; }
    }

    private sealed class Blog
    {
        public int BlogId { get; }
    }

    private sealed class Marked
    {
        [System.ComponentModel.DataAnnotations.Key]
        public int Number { get; private set; }

        public string Id { get; set; } = "no key";
    }

    private static class Other
    {
        public sealed record Session(int Id);
    }
}
