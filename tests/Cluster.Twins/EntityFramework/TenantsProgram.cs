using System.Transactions;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Twins.EntityFramework;

/// <summary>One process serves many tenants at once, each with its own database. A list for each tenant is the reference.</summary>
internal static class TenantsProgram
{
    private const int Tenants = 24, Steps = 6;

    public static async Task RunAsync(Run run)
    {
        var tenants = Enumerable.Range(0, Tenants).Select(number => new Tenant(run, number).RunAsync());
        foreach (var (text, expected, actual) in (await Task.WhenAll(tenants)).SelectMany(steps => steps))
            run.Compare(text, expected, actual);
    }

    private sealed class Tenant(Run run, int number)
    {
        private readonly Random _random = new(unchecked((run.Seed * Tenants) + number));
        private readonly string _database = run.Servers.Sql($"{run.Name}-{number}", number);
        private readonly List<(string Text, string Expected, string Actual)> _steps = [];
        private readonly List<int> _committed = [];
        private int _lastKey;

        public async Task<List<(string Text, string Expected, string Actual)>> RunAsync()
        {
            await using var books = new Books(_database);
            await books.Database.EnsureCreatedAsync();
            for (int step = 0; step < Steps; step++)
                await _random.Pick<Func<Task>>(SaveAsync, RollBackAsync, SaveInScopeAsync, SaveBesideScopeAsync)();
            var stored = (await books.Entries.OrderBy(entry => entry.Id).ToListAsync()).Select(entry => $"{entry.Id}@{entry.Tenant}");
            Record("all rows", string.Join(' ', _committed.Select(key => $"{key}@{number}")), string.Join(' ', stored));
            await books.Database.EnsureDeletedAsync();
            return _steps;
        }

        private async Task SaveAsync()
        {
            await using var books = new Books(_database);
            _committed.Add(await AddAsync(books));
        }

        private async Task RollBackAsync()
        {
            await using var books = new Books(_database);
            await using var transaction = await books.Database.BeginTransactionAsync();
            await AddAsync(books);
        }

        /// <summary>The scope is never completed, so a save that was accepted would have to leave no row.</summary>
        private async Task SaveInScopeAsync()
        {
            using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
            await using var books = new Books(_database);
            string outcome = "accepted";
            try
            {
                await AddAsync(books);
            }
            catch (Exception error) when (error is InvalidOperationException or NotSupportedException)
            {
                outcome = error.Message.Contains(nameof(TransactionScope), StringComparison.Ordinal) ? "refused" : error.Message;
            }

            Record("a save in a TransactionScope", "refused", outcome);
        }

        private async Task SaveBesideScopeAsync()
        {
            bool suppresses = _random.OneIn(2);
            using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
            using var inner = new TransactionScope(
                suppresses ? TransactionScopeOption.Suppress : TransactionScopeOption.Required, TransactionScopeAsyncFlowOption.Enabled);
            await using var books = new Books(suppresses ? _database : _database + ";Enlist=false");
            _committed.Add(await AddAsync(books));
        }

        private async Task<int> AddAsync(Books books)
        {
            var entry = books.Add(new Entry { Tenant = number }).Entity;
            await books.SaveChangesAsync();
            Record($"the key after {_lastKey}", "new", entry.Id > _lastKey ? "new" : $"{entry.Id}");
            _lastKey = entry.Id;
            return entry.Id;
        }

        private void Record(string text, string expected, string actual) => _steps.Add(($"tenant {number}: {text}", expected, actual));
    }

    private sealed class Books(string database) : DbContext(new DbContextOptionsBuilder().UseClusterSqlite(database).Options)
    {
        public DbSet<Entry> Entries => Set<Entry>();

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.UseRulesOf(DatabaseServer.PostgreSql);
    }

    private sealed class Entry
    {
        public int Id { get; set; }

        public int Tenant { get; set; }
    }
}
