using System.Reflection;
using Hangfire;
using Hangfire.Logging;
using Hangfire.Redis.StackExchange;
using Hangfire.Server;
using Hangfire.States;
using StackExchange.Redis;

namespace Cluster.Applications;

/// <summary>The writer enqueues jobs, and the reader is the server that runs them.</summary>
internal sealed class HangfireApplication : IApplication
{
    /// <summary>A job that was fetched this long ago runs again.</summary>
    private static readonly TimeSpan Interrupted = TimeSpan.FromSeconds(20);

    private readonly RedisStorage _writer;
    private readonly RedisStorage _reader;
    private readonly BackgroundJobClient _client;
    private readonly Dictionary<int, string> _jobs = [];

    public HangfireApplication(string writer, string reader)
    {
        GlobalConfiguration.Configuration.UseColouredConsoleLogProvider(LogLevel.Error);
        (_writer, _reader) = (Connect(writer), Connect(reader));
        _client = new BackgroundJobClient(_writer);
        var options = new BackgroundJobServerOptions { WorkerCount = 8, SchedulePollingInterval = TimeSpan.FromMilliseconds(500) };
        _ = new BackgroundJobServer(options, _reader);
    }

    public Task PutAsync(int item)
    {
        IState state = item % 5 == 0 ? new ScheduledState(TimeSpan.FromSeconds(1)) : new EnqueuedState();
        _jobs[item] = _client.Create(() => HangfireJobs.Run(item, null!), state);
        return Task.CompletedTask;
    }

    public Task<string?> GetAsync(int item) => Task.FromResult<string?>(ResultOf(_jobs[item]));

    public async Task TourAsync(int tour)
    {
        string name = $"report-{tour}";
        var recurring = new RecurringJobManager(_writer);
        recurring.AddOrUpdate(name, () => HangfireJobs.Echo("yearly"), Cron.Yearly());
        string first = recurring.TriggerJob(name);
        string second = _client.ContinueJobWith(first, () => HangfireJobs.Echo("continued"));
        recurring.RemoveIfExists(name);
        Report.Expect("a job is deleted", true, _client.Delete(_client.Schedule(() => HangfireJobs.Echo("never"), TimeSpan.FromDays(1))));

        var dashboard = _reader.GetMonitoringApi();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (dashboard.JobDetails(second).History.All(state => state.StateName != SucceededState.StateName))
            await timer.WaitForNextTickAsync();
        Report.Expect("a continuation", "continued", ResultOf(second));
        Report.Expect("servers", 1, dashboard.Servers().Count);
        Report.Expect("failed jobs", 0, dashboard.GetStatistics().Failed);
        Report.Expect("the dashboard lists jobs", true, dashboard.SucceededJobs(0, 10).Count > 0);
    }

    private string ResultOf(string job)
    {
        using var connection = _reader.GetConnection();
        var state = connection.GetStateData(job);
        return state.Name == SucceededState.StateName ? state.Data["Result"].Trim('"') : throw new IOException($"the job is {state.Name}");
    }

    private static RedisStorage Connect(string address) => new ImpatientStorage(
        ConnectionMultiplexer.Connect(address),
        new RedisStorageOptions { Prefix = "{jobs}:", InvisibilityTimeout = Interrupted, FetchTimeout = TimeSpan.FromSeconds(1) });

    /// <summary>The library requeues an interrupted job after up to three minutes. The timers for that are not public.</summary>
    private sealed class ImpatientStorage(ConnectionMultiplexer redis, RedisStorageOptions options) : RedisStorage(redis, options)
    {
#pragma warning disable CS0618, CS0672 // The library registers its watcher through this obsolete method.
        public override IEnumerable<IServerComponent> GetComponents()
        {
            IServerComponent[] components = [.. base.GetComponents()];
            object watcher = components.Single(component => component.GetType().Name == "FetchedJobsWatcher");
            object timers = watcher.GetType().GetField("_options", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(watcher)!;
            timers.GetType().GetProperty("SleepTimeout")!.SetValue(timers, TimeSpan.FromSeconds(2));
            timers.GetType().GetProperty("CheckedTimeout")!.SetValue(timers, Interrupted);
            return components;
        }
#pragma warning restore CS0618, CS0672
    }
}

public static class HangfireJobs
{
    [AutomaticRetry(DelaysInSeconds = [1])]
    public static string Run(int item, PerformContext context)
    {
        if (item % 7 == 0 && context.GetJobParameter<int>("RetryCount") == 0) throw new InvalidOperationException("first attempt");
        Report.Delivered(item);
        return Report.ValueOf(item);
    }

    public static string Echo(string text) => text;
}
