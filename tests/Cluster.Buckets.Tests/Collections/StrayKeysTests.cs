using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Buckets.Client;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>An older class stores a key or an id that the newer one changes when it loads.</summary>
public sealed class StrayKeysTests : StoreTest
{
    private DocumentCollection<Plain> Older => Store.Collection<Plain>("c");

    private DocumentCollection<Trimming> Newer => Store.Collection<Trimming>("c");

    [Theory]
    [InlineData(0)]
    [InlineData(5000)]
    public async Task A_unique_index_refuses_the_duplicate_of_what_an_older_class_writes_later(int padding)
    {
        await Newer.EnsureIndexAsync(u => u.Mail, unique: true);
        await Newer.InsertAsync(new() { Id = 1, Mail = "b" });
        await Older.InsertAsync(new(2, " a ", Note: new('x', padding)));
        var refusal = await FailsAsync(BucketError.DuplicateKey, () => Newer.InsertAsync(new() { Id = 3, Mail = "a" }));
        Assert.Equal("the document 2 already loads with that key of the unique index mail", refusal.Message);
        await FailsAsync(BucketError.DuplicateKey, () => Newer.ReplaceAsync(new() { Id = 1, Mail = "a" }));
        await FailsAsync(BucketError.DuplicateKey, () => Newer.Where(u => u.Id == 1).UpdateAllAsync(u => u.Set(o => o.Mail, "a")));
        await Newer.InsertAsync(new() { Id = 3, Mail = "c" });

        await Older.ReplaceAsync(new(2, " d ", Note: new('x', padding)));
        await Newer.InsertAsync(new() { Id = 4, Mail = "a" });
        await Newer.ReplaceAsync((await Newer.GetAsync(2))!);
        Assert.Equal(["b", "d", "c", "a"], (await Older.ToListAsync()).Select(user => user.Mail));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4 << 20)]
    public async Task An_instance_that_has_not_created_the_index_refuses_it_too_also_without_retained_changes(int changeBytes)
    {
        var file = Open("other", Manual with { ChangeBytes = changeBytes });
        var older = DocumentStore.For(file).Collection<Plain>("c");
        var newer = DocumentStore.For(file).Collection<Trimming>("c");
        await older.EnsureIndexAsync(u => u.Mail, unique: true);
        foreach (string mail in (string[])["a", "b"])
        {
            await older.InsertAsync(new(0, $" {mail}"));
            await FailsAsync(BucketError.DuplicateKey, () => newer.InsertAsync(new() { Mail = mail }));
        }

        await newer.DropIndexAsync(u => u.Mail);
        await newer.InsertAsync(new() { Mail = "a" });
    }

    [Fact]
    public async Task A_batch_may_delete_the_older_document_and_take_its_key()
    {
        await Newer.EnsureIndexAsync(u => u.Mail, unique: true);
        await Older.InsertAsync(new(1, " a"));
        var refused = Store.CreateBatch().Insert(Newer, new() { Mail = "b" }).Insert(Newer, new() { Mail = "a" });
        Assert.Equal(1, (await FailsAsync(BucketError.DuplicateKey, () => refused.CommitAsync())).CommandIndex);
        await Store.CreateBatch().Delete(Newer, 1).Insert(Newer, new() { Mail = "a" }).CommitAsync();
        Assert.Equal("a", Assert.Single(await Older.ToListAsync()).Mail);
    }

    [Fact]
    public async Task An_index_on_several_members_asks_to_save_the_older_document_first()
    {
        await Newer.EnsureIndexAsync(u => new { u.Tenant, u.Mail }, unique: true);
        await Newer.InsertAsync(new() { Id = 1, Mail = "a", Tenant = 1 });
        await Older.InsertAsync(new(2, " a", Tenant: 2));
        var refusal = await FailsAsync(BucketError.InvalidInput, MoveAsync);
        Assert.Contains("the document 2 loads with another mail than it stores", refusal.Message);
        await Newer.ReplaceAsync((await Newer.GetAsync(2))!);
        await FailsAsync(BucketError.DuplicateKey, MoveAsync);

        Task MoveAsync() => Newer.Where(u => u.Id == 1).UpdateAllAsync(u => u.Set(o => o.Tenant, 2));
    }

    [Fact]
    public async Task An_update_in_the_store_cannot_set_a_typed_id_while_an_older_text_may_equal_it()
    {
        var tickets = Store.Collection<Ticket>("c");
        var code = new Code(new("0192d4e0-7b3a-7cde-8f12-3456789abcde"));
        await tickets.EnsureIndexAsync(t => t.Code, unique: true);
        await tickets.InsertAsync(new(1, new(Guid.Empty), 0));
        await Store.Collection<TextTicket>("c").InsertAsync(new(2, $"ticket-{code.Value}"));
        await FailsAsync(BucketError.DuplicateKey, () => tickets.InsertAsync(new(3, code, 0)));
        await FailsAsync(BucketError.InvalidInput, () => tickets.Where(t => t.Id == 1).UpdateAllAsync(u => u.Set(t => t.Code, code)));
        Assert.Equal(1, await tickets.Where(t => t.Id == 1).UpdateAllAsync(u => u.Set(t => t.Seat, 5)));
    }

    [Theory]
    [InlineData("customer-7")]
    [InlineData("c_007")]
    public async Task Calls_by_id_find_any_text_that_the_converter_still_reads(string text)
    {
        var customers = Store.Collection<Customer>("c");
        var id = new CustomerId(7);
        await customers.InsertManyAsync([new(new(1)), new(new(9))]);
        await Store.Collection<Texted>("c").InsertAsync(new(text));
        foreach (var own in (DocumentCollection<Customer>[])[customers, DocumentStore.For(File).Collection<Customer>("c")])
        {
            Assert.Equal(new(id), await own.GetAsync(id));
            Assert.Null(await own.GetAsync(new CustomerId(8)));
            Assert.Equal(1, await own.Where(c => c.Id == id).CountAsync());
            await FailsAsync(BucketError.DuplicateKey, () => own.InsertAsync(new(id)));
            Assert.Contains("older form", (await FailsAsync(BucketError.InvalidInput, () => own.UpsertAsync(new(id)))).Message);
        }

        await Store.CreateBatch().Delete(customers, id).Insert(customers, new(id)).CommitAsync();
        Assert.Equal(["c_1", "c_9", "c_7"], (await Store.Collection<Texted>("c").ToListAsync()).Select(stored => stored.Id));
        await customers.ReplaceAsync(new(id));
    }

    [Fact]
    public async Task A_filter_that_the_store_would_compare_with_an_older_text_of_an_id_is_refused()
    {
        var numbered = Store.Collection<Numbered>("c");
        await numbered.InsertAsync(new(1));
        await Store.Collection<Texted>("c").InsertAsync(new("customer-7"));
        Assert.Equal(1, await numbered.Where(n => n.Id == 1).CountAsync());
        var refusal = await FailsAsync(BucketError.InvalidInput, () => numbered.Where(n => n.Id == 7).ToListAsync());
        Assert.Equal((BsonValue)"customer-7", refusal.DocumentId);
        await FailsAsync(BucketError.InvalidInput, () => numbered.Where(n => n.Id != 7).DeleteAllAsync());
        Assert.Equal(new(7), await numbered.GetAsync(7));
        Assert.True(await numbered.DeleteAsync(7));
        Assert.Empty(await numbered.Where(n => n.Id == 7).ToListAsync());
    }

    [Fact]
    public async Task The_writes_of_a_first_batch_share_one_read_of_the_indexes_and_a_failed_one_is_repeated()
    {
        await Older.InsertAsync(new(0, "a"));
        using var channel = new CountingChannel(File) { IsDown = true };
        var store = new DocumentStore(channel);
        var newer = store.Collection<Trimming>("c");
        await Assert.ThrowsAsync<IOException>(() => newer.InsertAsync(new() { Mail = "b" }));
        channel.IsDown = false;
        channel.Reads.Clear();
        var batch = store.CreateBatch();
        for (int i = 0; i < 500; i++) batch.Insert(newer, new() { Mail = $"{i}" });
        await batch.CommitAsync();
        Assert.Equal(["status"], channel.Reads);
    }

    [Fact]
    public async Task A_write_reads_nothing_for_unique_keys_whose_converters_only_hand_on_a_value_or_parse_a_Guid()
    {
        using var channel = new CountingChannel(File);
        var creator = new DocumentStore(channel).Collection<Account>("c");
        await creator.EnsureIndexAsync(a => new { a.Tenant, a.Mail }, unique: true);
        await creator.EnsureIndexAsync(a => a.Token, unique: true);
        channel.Reads.Clear();
        await creator.InsertAsync(new(1, new(1), "a", new(Guid.Empty)));
        var other = new DocumentStore(channel).Collection<Account>("c");
        await FailsAsync(BucketError.DuplicateKey, () => other.InsertAsync(new(2, new(1), "b", new(Guid.Empty))));
        Assert.Empty(channel.Reads);
    }

    [Fact]
    public async Task A_file_without_retained_changes_is_not_read_again_until_it_has_changed()
    {
        var file = Open("other", Manual with { ChangeBytes = 0 });
        var older = DocumentStore.For(file).Collection<Plain>("c");
        await older.EnsureIndexAsync(u => u.Mail, unique: true);
        await older.InsertAsync(new(1, " a"));
        using var channel = new CountingChannel(file);
        var newer = new DocumentStore(channel).Collection<Trimming>("c");
        for (int i = 0; i < 3; i++) await FailsAsync(BucketError.DuplicateKey, () => newer.InsertAsync(new() { Mail = "a" }));
        Assert.Single(channel.Reads, "find");
    }

    private static int NumberIn(string text) => int.Parse(text.Replace("customer-", "").Replace("c_", ""), CultureInfo.InvariantCulture);

    private sealed class CountingChannel(Bucket bucket) : IBucketChannel
    {
        private readonly FileChannel _file = new(bucket, ownsBucket: false);

        public ConcurrentQueue<string> Reads { get; } = [];

        public bool IsDown { get; set; }

        public IAsyncEnumerable<byte[]> ReadAsync(string command, BsonDocument arguments, CancellationToken cancellation)
        {
            Reads.Enqueue(command);
            return IsDown ? throw new IOException() : _file.ReadAsync(command, arguments, cancellation);
        }

        public Task<List<byte[]>> ReadAllAsync(string command, BsonDocument arguments, CancellationToken cancellation) =>
            ReadAsync(command, arguments, cancellation).ToListAsync(cancellation).AsTask();

        public Task<BsonDocument> WriteAsync(string command, BsonDocument arguments, CancellationToken cancellation) =>
            _file.WriteAsync(command, arguments, cancellation);

        public IAsyncEnumerable<BucketChange> WatchAsync(string? collection, ChangeCursor after, CancellationToken cancellation) =>
            _file.WatchAsync(collection, after, cancellation);

        public void Dispose() => _file.Dispose();
    }

    private sealed record Account(int Id, TenantId Tenant, [property: JsonConverter(typeof(TextConverter))] string Mail, Token Token);

    private sealed class TextConverter : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => reader.GetString()!;

        public override void Write(Utf8JsonWriter writer, string text, JsonSerializerOptions options) => writer.WriteStringValue(text);
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct TenantId(int Value)
    {
        private sealed class Converter : JsonConverter<TenantId>
        {
            public override TenantId Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => new(reader.GetInt32());

            public override void Write(Utf8JsonWriter writer, TenantId id, JsonSerializerOptions options) =>
                writer.WriteNumberValue(id.Value);
        }
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct Token(Guid Value)
    {
        private sealed class Converter : JsonConverter<Token>
        {
            public override Token Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
                new(Guid.Parse(reader.GetString()!));

            public override void Write(Utf8JsonWriter writer, Token id, JsonSerializerOptions options) => writer.WriteStringValue(id.Value);
        }
    }

    private sealed record Plain(int Id, string Mail, int Tenant = 0, string Note = "");

    private sealed class Trimming
    {
        public int Id { get; set; }

        public string Mail { get; set => field = value.Trim(); } = "";

        public int Tenant { get; set; }
    }

    private sealed record Ticket(int Id, Code Code, int Seat);

    private sealed record TextTicket(int Id, string Code);

    private sealed record Texted(string Id);

    private sealed record Customer(CustomerId Id);

    private sealed record Numbered([property: JsonConverter(typeof(PrefixConverter))] int Id);

    private sealed class PrefixConverter : JsonConverter<int>
    {
        public override int Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => NumberIn(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, int id, JsonSerializerOptions options) => writer.WriteStringValue($"c_{id}");
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct CustomerId(int Value)
    {
        private sealed class Converter : JsonConverter<CustomerId>
        {
            public override CustomerId Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
                new(NumberIn(reader.GetString()!));

            public override void Write(Utf8JsonWriter writer, CustomerId id, JsonSerializerOptions options) =>
                writer.WriteStringValue($"c_{id.Value}");
        }
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct Code(Guid Value)
    {
        private sealed class Converter : JsonConverter<Code>
        {
            public override Code Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
                new(Guid.Parse(reader.GetString()!.Replace("ticket-", "")));

            public override void Write(Utf8JsonWriter writer, Code id, JsonSerializerOptions options) => writer.WriteStringValue(id.Value);
        }
    }
}
