using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Cluster.Applications;

internal sealed class HybridCacheApplication(string writer, string reader) : IApplication
{
    private const string Computed = "computed";

    private static readonly HybridCacheEntryOptions Hour = new() { Expiration = TimeSpan.FromHours(1) };

    // The reader must neither answer from its own memory nor replace a lost entry.
    private static readonly HybridCacheEntryOptions Remote = new()
    {
        Flags = HybridCacheEntryFlags.DisableLocalCache | HybridCacheEntryFlags.DisableDistributedCacheWrite,
    };

    private static readonly FailureLog Failures = new();

    private readonly HybridCache _writer = Connect(writer);
    private readonly HybridCache _reader = Connect(reader);

    public async Task PutAsync(int item)
    {
        await _writer.SetAsync($"{item}", Report.ValueOf(item), Hour, ["items"]);
        Failures.ThrowIfAny();
    }

    public async Task<string?> GetAsync(int item) => await ReadAsync($"{item}");

    public async Task TourAsync(int tour)
    {
        string removed = $"removed:{tour}", tagged = $"tagged:{tour}", tag = $"tag:{tour}";
        await _writer.SetAsync(removed, "stored", Hour);
        await _writer.RemoveAsync(removed);
        Report.Expect("a removed entry", Computed, await ReadAsync(removed));

        // An instance fetches a tag's state once, when it first meets the tag. That first read may not wait for it, on Redis as well.
        await _writer.SetAsync(tagged, "stored", Hour, [tag]);
        await _writer.RemoveByTagAsync(tag);
        await ReadAsync(tagged, tag);
        Report.Expect("an entry with a removed tag", Computed, await ReadAsync(tagged, tag));
    }

    private async Task<string> ReadAsync(string key, params string[] tags)
    {
        string value = await _reader.GetOrCreateAsync(key, _ => ValueTask.FromResult(Computed), Remote, tags);
        Failures.ThrowIfAny();
        return value;
    }

    private static HybridCache Connect(string address) => new ServiceCollection()
        .AddStackExchangeRedisCache(options => (options.Configuration, options.InstanceName) = (address, "hybrid:"))
        .AddLogging(logging => logging.AddProvider(Failures))
        .AddHybridCache().Services
        .BuildServiceProvider()
        .GetRequiredService<HybridCache>();

    /// <summary>HybridCache does not throw when the distributed cache fails. It only logs the failure.</summary>
    private sealed class FailureLog : ILoggerProvider, ILogger
    {
        private Exception? _failure;

        public void ThrowIfAny()
        {
            if (Interlocked.Exchange(ref _failure, null) is { } failure) throw new IOException($"logged: {failure.Message}", failure);
        }

        public void Log<T>(LogLevel logLevel, EventId eventId, T state, Exception? exception, Func<T, Exception?, string> formatter) =>
            Interlocked.CompareExchange(ref _failure, exception, null);

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<T>(T state) where T : notnull => null;

        public ILogger CreateLogger(string categoryName) => this;

        public void Dispose()
        {
        }
    }
}
