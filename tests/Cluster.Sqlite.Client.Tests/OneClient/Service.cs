using System.Collections.Concurrent;
using Cluster.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Client.Tests.OneClient;

/// <summary>An application's host with one client, and its log.</summary>
internal sealed class Service : ILoggerProvider, ILogger
{
    private readonly IHost _host;

    public Service(string? connectionString, Action<ClusterClientBuilder, IServiceCollection> add)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:store"] = connectionString;
        builder.Logging.AddProvider(this);
        add(builder.AddClusterClient("store"), builder.Services);
        _host = builder.Build();
    }

    public ConcurrentQueue<string> Lines { get; } = [];

    public IServiceProvider Services => _host.Services;

    public static string NewName() => $"n{Guid.NewGuid():N}";

    public T Get<T>() where T : notnull => Services.GetRequiredService<T>();

    public Task StartAsync() => _host.StartAsync();

    public Task StopAsync() => _host.StopAsync();

    public void Dispose() => _host.Dispose();

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> text) =>
        Lines.Enqueue($"{text(state, exception)} {exception}");
}
