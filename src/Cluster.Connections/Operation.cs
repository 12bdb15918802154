using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace ClusterConnections;

/// <summary>
/// One call of a client with all its attempts, as a span and a duration by OpenTelemetry's conventions for databases.
/// Invariant: it gets only names. No key, value or password may reach it, and so no message of an error.
/// </summary>
internal sealed class Operation : IDisposable
{
    private const string Name = "Cluster.Client";

    public static readonly ActivitySource Source = new(Name);

    private static readonly Histogram<double> Durations = new Meter(Name).CreateHistogram<double>(
        "db.client.operation.duration", "s", "Duration of database client operations.",
        advice: new() { HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] });

    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly Activity? _span;
    private TagList _tags;

    private Operation(string system, string space, string name, string? collection, ActivityContext parent, DateTime start)
    {
        _tags = new() { { "db.system.name", system }, { "db.namespace", space }, { "db.operation.name", name } };
        if (collection is not null) _tags.Add("db.collection.name", collection);
        string title = system == "redis" ? name : $"{name} {collection ?? space}"; // A Redis database has only a number.
        _span = Source.StartActivity(title, ActivityKind.Client, parent, _tags, startTime: start == default ? default : new(start));
    }

    public static bool IsObserved => Source.HasListeners() || Durations.Enabled;

    public bool IsSampled => _span is { IsAllDataRequested: true };

    /// <summary>Null while nothing listens.</summary>
    /// <param name="space">The name of the database, store, slot or journal.</param>
    public static Operation? Start(string system, string space, string name, string? collection = null) =>
        IsObserved ? new(system, space, name, collection, parent: default, start: default) : null;

    /// <summary>For a call that has ended.</summary>
    public static void Report(
        string system, string space, string name, (string Host, int Port)? node, ActivityContext parent, DateTime start, TimeSpan duration)
    {
        var operation = new Operation(system, space, name, collection: null, parent, start);
        if (node is var (host, port)) operation.SetNode(host, port);
        operation._span?.SetEndTime(start + duration);
        operation.End(duration);
    }

    /// <param name="text">It must have no literals.</param>
    public void SetQuery(string text) => _span?.SetTag("db.query.text", text);

    public void SetNode(string host, int port)
    {
        Add("server.address", host);
        Add("server.port", port);
    }

    /// <param name="code">The server's own, if it has given one.</param>
    public void Fail(Exception error, string? code = null)
    {
        Add("error.type", code ?? error.GetType().FullName!);
        if (code is not null) Add("db.response.status_code", code);
        _span?.SetStatus(ActivityStatusCode.Error);
    }

    public void Dispose() => End(Stopwatch.GetElapsedTime(_began));

    private void End(TimeSpan duration)
    {
        Durations.Record(duration.TotalSeconds, _tags);
        _span?.Dispose();
    }

    private void Add(string key, object value)
    {
        _tags.Add(key, value);
        _span?.SetTag(key, value);
    }
}
