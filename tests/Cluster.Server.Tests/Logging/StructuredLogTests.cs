using System.Threading.Channels;
using Akka.Actor;
using Cluster.Actors.Shards;
using Cluster.Node.Hosting;
using Cluster.Server.Logging;
using Cluster.Shards.Contracts;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Cluster.Server.Tests.Logging;

public sealed class StructuredLogTests
{
    [Theory]
    [InlineData("SemanticLogMessageFormatter")]
    [InlineData("DefaultLogMessageFormatter")]
    public async Task A_message_of_a_shard_reaches_the_log_with_its_template_and_fields(string formatter)
    {
        var recorder = new Recorder();
        using var logs = new LoggerFactory([recorder]);
        string config = $"""
            akka.loggers = ["{typeof(AkkaLogger).AssemblyQualifiedName}"]
            akka.logger-formatter = "Akka.Event.{formatter}, Akka"
            akka.logger-startup-timeout = 2m
            """;
        using var system = ActorSystem.Create("log", BootstrapSetup.Create().WithConfig(config).And(new NodeLogSetup(logs)));
        IShardLogger logger = new ShardLogger(system.Log, 3);
        const string Template = "{Key} took {Seconds:F1} s";
        logger.Warning(Template, "{tag}", 1.54);
        logger.Info("{as} it {{is}}");

        var (text, fields) = await recorder.NextAsync();
        Assert.Equal("shard 3: {tag} took 1.5 s", text);
        Assert.Equal<KeyValuePair<string, object?>>(
            [new("Shard", "3"), new("Key", "{tag}"), new("Seconds", 1.54), new("{OriginalFormat}", "shard {Shard}: " + Template)],
            Assert.IsAssignableFrom<IReadOnlyList<KeyValuePair<string, object?>>>(fields));
        Assert.Equal("shard 3: {as} it {{is}}", (await recorder.NextAsync()).Text);
    }

    private sealed class Recorder : ILoggerProvider, ILogger
    {
        private readonly Channel<(string, object?)> _messages = Channel.CreateUnbounded<(string, object?)>();

        public Task<(string Text, object? Fields)> NextAsync() => _messages.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(2));

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel level) => level >= LogLevel.Information;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? cause, Func<TState, Exception?, string> format) =>
            _messages.Writer.TryWrite((format(state, cause), state));

        public void Dispose() => _messages.Writer.TryComplete();
    }
}
