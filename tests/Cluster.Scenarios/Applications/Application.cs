namespace Cluster.Scenarios.Applications;

/// <summary>What a library does with an item, and so what it can promise when its own connection breaks.</summary>
internal enum Promise
{
    /// <summary>Every accepted item can be read back.</summary>
    Stored,

    /// <summary>A job stays on the server until it has run.</summary>
    AtLeastOnce,

    /// <summary>BRPOP removes a job before the worker has it, so a broken connection loses the job on its way.</summary>
    Popped,

    /// <summary>A message reaches only those who are subscribed at that time.</summary>
    AtMostOnce,
}

/// <summary>A program that uses one library as its manual says. docs/redis/applications.md lists the versions.</summary>
/// <param name="KeepsResults">The program answers <c>get</c>.</param>
/// <param name="KnowsClusters">The library works with three shards and a slot map.</param>
internal sealed record Application(string Name, Promise Promise, string[] Command, bool KeepsResults = true, bool KnowsClusters = false)
{
    /// <summary>An interpreter that has Celery, RQ and Django.</summary>
    public static readonly string Python = Environment.GetEnvironmentVariable("CLUSTER_APPLICATIONS_PYTHON") ?? "python3";

    public static readonly Application Django = new("Django", Promise.Stored, Script(Python, "django_cache.py"));

    public static readonly Application[] OnNumberedDatabases =
    [
        new("Bull", Promise.AtLeastOnce, Script("node", "bull-jobs.js")) { Database = 1 },
        new("RQ", Promise.Popped, Script(Python, "rq_jobs.py")) { Database = 2 },
        new("Celery", Promise.Popped, Script(Python, "celery_jobs.py")) { Database = 3 },
    ];

    /// <summary>These keep their connections busy by themselves, and answer only <c>count</c> and <c>finish</c>.</summary>
    public static readonly Application[] Busy =
    [
        new("ioredis", Promise.Stored, [.. Script("node", "busy-connection.js"), "ioredis"]),
        new("node-redis", Promise.Stored, [.. Script("node", "busy-connection.js"), "node-redis"]),
        new("redis-py", Promise.Stored, Script("/usr/bin/python3", "busy_pipelines.py")),
        new("Bee-Queue", Promise.Popped, Script("node", "bee-queue-jobs.js")),
    ];

    private static readonly Application[] All =
    [
        new("IDistributedCache", Promise.Stored, DotNet("distributed-cache"), KnowsClusters: true),
        new("HybridCache", Promise.Stored, DotNet("hybrid-cache"), KnowsClusters: true),
        new("Data Protection", Promise.Stored, DotNet("data-protection"), KnowsClusters: true),
        new("RedLock.net", Promise.Stored, DotNet("redlock"), KnowsClusters: true),
        new("SignalR", Promise.AtMostOnce, DotNet("signalr"), KeepsResults: false, KnowsClusters: true),
        new("Hangfire", Promise.AtLeastOnce, DotNet("hangfire"), KnowsClusters: true),
        new("BullMQ", Promise.AtLeastOnce, Script("node", "bullmq-jobs.js"), KnowsClusters: true),
        new("connect-redis", Promise.Stored, Script("node", "express-sessions.js")),
        new("Socket.IO", Promise.AtMostOnce, Script("node", "socket-io-rooms.js"), KeepsResults: false),
        new("Sidekiq", Promise.Popped, Script("ruby", "sidekiq_jobs.rb"), KeepsResults: false),
        new("Celery", Promise.Popped, Script(Python, "celery_jobs.py")),
        Django,
        new("Rails", Promise.Stored, Script("ruby", "rails_cache.rb")),
        // By chance, the keys of the first queue share one of three shards.
        Queue("Laravel", "php", "laravel_jobs.php", "default"),
        Queue("Laravel high", "php", "laravel_jobs.php", "high"),
    ];

    /// <summary>It needs pip, so it runs only when it is named. In the second namespace, a queue's keys share a shard by chance.</summary>
    private static readonly Application[] OnRequest =
        [Queue("Dramatiq", Python, "dramatiq_jobs.py", "dramatiq"), Queue("Dramatiq backend", Python, "dramatiq_jobs.py", "backend")];

    public int Database { get; init; }

    /// <summary>All, or those that CLUSTER_APPLICATIONS names, separated by commas.</summary>
    public static Application[] Selected => Environment.GetEnvironmentVariable("CLUSTER_APPLICATIONS") is { } names
        ? [.. names.Split(',').Select(name => All.Concat(OnRequest).Single(application => application.Name == name))]
        : All;

    private static Application Queue(string name, string interpreter, string file, string queue) =>
        new(name, Promise.AtLeastOnce, [.. Script(interpreter, file), queue], KeepsResults: false);

    private static string[] Script(string interpreter, string file) =>
        [interpreter, Path.Combine(AppContext.BaseDirectory, "Applications", "Programs", file)];

    private static string[] DotNet(string name)
    {
        var tests = new DirectoryInfo(AppContext.BaseDirectory);
        return [Path.Combine(tests.Parent!.Parent!.FullName, "Cluster.Applications", tests.Name, "Cluster.Applications"), name];
    }
}
