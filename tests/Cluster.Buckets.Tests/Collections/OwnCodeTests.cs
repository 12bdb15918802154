using System.ComponentModel;
using System.Text;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Classes with private data, comparers, and setters or constructors with a body.</summary>
public sealed class OwnCodeTests : StoreTest
{
    [Fact]
    public async Task Private_data_that_would_be_lost_fails_the_write_with_its_name()
    {
        await AssertRefusedAsync("_pin", () => InsertAsync(new Account().WithPin("1234")));
        await AssertRefusedAsync("Note", () => InsertAsync(new Account { Note = "late" }));
        await AssertRefusedAsync("_history", () => InsertAsync(new Account().Log("opened")));
        await AssertRefusedAsync("_text", () => InsertAsync(new Account().Write("opened")));
        await AssertRefusedAsync("_isClosed", () => InsertAsync(new Account().Closed()));
        await AssertRefusedAsync("value._pin", () => InsertAsync(new Box<List<Account>>(0, [new(), new Account().WithPin("1")])));
        var boxes = Store.Collection<Box<Account>>("accounts");
        await AssertRefusedAsync("_pin", () => boxes.UpdateAllAsync(u => u.Set(box => box.Value, new Account().WithPin("1"))));
        await InsertAsync(new Account());
    }

    [Fact]
    public async Task An_entity_with_caches_backing_fields_events_and_private_setters_is_saved_and_updated()
    {
        var invoices = Store.Collection<Invoice>();
        var invoice = new Invoice("ada@example.org", stock: 5);
        invoice.Add(3);
        invoice.PropertyChanged += (_, _) => { };
        invoice.Title = "first";
        Assert.Equal((3, "3", 3, true), (invoice.Total, invoice.Describe(), invoice.Largest, invoice.GetHashCode() != 0));
        await invoices.InsertAsync(invoice);
        await invoices.UpdateAllAsync(u => u.Increment(i => i.Stock, -1).Add(i => i.Amounts, 4));
        var loaded = (await invoices.GetAsync(invoice.Id))!;
        Assert.Equal((7, 4, "first", 1, 0), (loaded.Total, loaded.Stock, loaded.Title, loaded.Revision, loaded.Events.Count));
    }

    [Fact]
    public async Task A_set_loads_with_the_comparer_of_its_initializer_and_any_other_fails_the_write()
    {
        var pages = Store.Collection<Page>();
        await pages.InsertAsync(new() { Headers = { ["Host"] = "a" }, Tags = { "Red" } });
        var page = (await pages.GetAsync(1))!;
        Assert.True(page.Headers.ContainsKey("HOST") && page.Tags.Contains("RED"));
        await AssertRefusedAsync("Headers", () => pages.Where(own => own.Headers.ContainsKey("HOST")).CountAsync());
        await AssertRefusedAsync("headers (its comparer)", () => pages.InsertAsync(new() { Headers = [] }));
        var lenient = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        await AssertRefusedAsync("plain (its comparer)", () => pages.InsertAsync(new() { Plain = lenient }));
        await AssertRefusedAsync("plain", () => pages.UpdateAllAsync(u => u.Set(own => own.Plain, lenient)));
        await AssertRefusedAsync("value (its comparer)", () => InsertAsync(new Box<List<HashSet<string>>>(0, [lenient])));
    }

    [Fact]
    public async Task An_update_is_refused_if_a_load_would_change_its_value()
    {
        var people = Store.Collection<Person>();
        await people.InsertAsync(new() { Scores = [2] });
        await AssertRefusedAsync("name", () => people.UpdateAllAsync(u => u.Set(p => p.Name, " Ada ")));
        await AssertRefusedAsync("name", () => people.UpdateAllAsync(u => u.Set(p => p.Name, p => p.Name + " ")));
        await AssertRefusedAsync("level", () => people.UpdateAllAsync(u => u.Increment(p => p.Level, 200)));
        await AssertRefusedAsync("age", () => people.UpdateAllAsync(u => u.Set(p => p.Age, -1)));
        await AssertRefusedAsync("scores", () => people.UpdateAllAsync(u => u.Add(p => p.Scores, 1)));
        await AssertRefusedAsync("mail.text", () => people.UpdateAllAsync(u => u.Set(p => p.Mail.Text, "A")));
        await people.UpdateAllAsync(u => u.Set(p => p.Name, "Ada").Increment(p => p.Age, 2).Set(p => p.Mail.Text, "a"));
        Assert.Single(await people.Where(p => p.Name == "Ada" && p.Age == 2 && p.Mail.Text == "a").ToListAsync());
    }

    [Fact]
    public async Task A_record_whose_constructor_would_change_a_value_again_is_refused()
    {
        await AssertRefusedAsync("price", () => InsertAsync(new Taxed(0, 100)));
        await AssertRefusedAsync("text", () => InsertAsync(new Mail("a") { Text = "A" }));
        await InsertAsync(new Mail("A"));
    }

    [Fact]
    public async Task A_filter_on_a_getter_that_falls_back_to_another_member_finds_a_document_that_lacks_it()
    {
        await Store.Collection<Box<string>>("box").InsertAsync(new(1, "a"));
        var labelled = Store.Collection<Labelled>("box");
        Assert.Equal(1, await labelled.Where(own => own.Label == "a").CountAsync());
    }

    private static async Task AssertRefusedAsync(string member, Func<Task> write) =>
        Assert.Contains(member, (await FailsAsync(BucketError.InvalidInput, write)).Message);

    private Task InsertAsync<T>(T value) where T : class => Store.Collection<T>($"c{Guid.NewGuid():N}").InsertAsync(value);

    private sealed record Box<T>(int Id, T Value);

    private sealed record Taxed(int Id, decimal Price)
    {
        public decimal Price { get; init; } = Price * 1.2m;
    }

    private sealed record Mail(string Text)
    {
        public string Text { get; init; } = Text.ToLowerInvariant();
    }

    private sealed class Account
    {
        private readonly List<string> _history = [];
        private readonly StringBuilder _text = new();
        private string? _pin;
        private bool _isClosed;

        public int Id { get; set; }

        internal string? Note { get; set; }

        [JsonIgnore]
        public bool HasPin => _pin is not null;

        public Account WithPin(string pin)
        {
            _pin = pin;
            return this;
        }

        public Account Log(string entry)
        {
            _history.Add(entry);
            return this;
        }

        public Account Write(string entry)
        {
            _text.Append(entry);
            return this;
        }

        public Account Closed()
        {
            if (!_isClosed) _isClosed = true;
            return this;
        }
    }

    private abstract class Entity
    {
        private readonly List<string> _events = [];

        public int Id { get; private set; }

        [JsonIgnore]
        public IReadOnlyCollection<string> Events => _events.AsReadOnly();

        protected void Raise(string name) => _events.Add(name);
    }

    private sealed class Invoice : Entity, INotifyPropertyChanged
    {
        private readonly List<int> _amounts = [];
        private readonly object _gate = new();
        private readonly Lazy<int> _largest;
        private string? _description;
        private int? _total;
        private int _hash;
        private string _heading = "";

        public Invoice(string mail, int stock)
        {
            ArgumentOutOfRangeException.ThrowIfNegative(stock);
            Mail = mail.Contains('@') ? mail : throw new ArgumentException("no address");
            Stock = stock;
            _largest = new(() => _amounts.Max());
        }

        public event PropertyChangedEventHandler? PropertyChanged;

        public string Mail { get; private set; }

        public int Stock { get; private set; }

        public IReadOnlyList<int> Amounts => _amounts;

        public int Total => _total ??= _amounts.Sum();

        public int Largest => _largest.Value;

        public string Title
        {
            get => _heading;
            set
            {
                _heading = value;
                PropertyChanged?.Invoke(this, new(nameof(Title)));
            }
        }

        [JsonInclude]
        internal int Revision { get; private set; }

        public void Add(int amount)
        {
            lock (_gate) _amounts.Add(amount);
            _total = null;
            _description = null;
            Revision++;
            Raise("added");
        }

        public string Describe()
        {
            if (_description == null) _description = string.Join(',', _amounts);
            return _description;
        }

        public override int GetHashCode() => _hash != 0 ? _hash : _hash = Mail.Length;
    }

    private sealed class Labelled
    {
        public int Id { get; set; }

        public string? Value { get; set; }

        public string? Label { get => field ?? Value; set; }
    }

    private sealed class Page
    {
        public int Id { get; set; }

        public Dictionary<string, string> Headers { get; set; } = new(StringComparer.OrdinalIgnoreCase);

        public ISet<string> Tags { get; private set; } = new HashSet<string>(StringComparer.OrdinalIgnoreCase);

        public HashSet<string> Plain { get; set; } = [];
    }

    private sealed class Person
    {
        public int Id { get; set; }

        public string Name { get; set => field = value.Trim(); } = "";

        public int Level { get; set => field = Math.Min(value, 100); }

        public int Age { get; set => field = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value)); }

        public List<int> Scores { get; set => field = [.. value.Order()]; } = [];

        public Mail Mail { get; set; } = new("");
    }
}
