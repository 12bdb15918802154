using Cluster.Platform.Memory;
using Cluster.Server.Control.Health;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Storage.Keys.Pages;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Resources;

/// <summary>Sets the memory budget when a node starts, and says when it runs short.</summary>
internal sealed class NodeMemory(MemoryBudget budget, ILogger log)
{
    private const long AdvisedBytesMin = 256L << 20;

    /// <summary>A shard that is written to keeps a chunk of its log, and its tables. That must fit a quarter of the memory.</summary>
    private const long AdvisedBytesPerShard = 4L << 20;

    /// <summary>Deletes and writes can take a node across a threshold many times a second.</summary>
    private const long LogIntervalMillis = 10_000;

    /// <summary>Of the memory for keys. A cache is meant to be nearly full.</summary>
    private const int AlarmPercent = 80, EvictingAlarmPercent = 97;

    private readonly TrimSchedule _trims = new();
    private int _alarmPercent = AlarmPercent;
    private string? _logged;
    private long _quietUntil;

    public string? Alarm =>
        budget.KeyBytes > budget.Plan.FollowerKeyBytesMax ? "its keys exceed its memory: replicas that get more stop following"
        : budget.KeyBytes >= budget.Plan.KeyBytesMax ? "the memory for keys is full: writes that add keys are refused"
        : budget.Resident is { IsExhausted: true } ? "the process is near its memory limit: new keys and large requests are refused"
        : budget.KeyBytes >= budget.Plan.KeyBytesMax / 100 * _alarmPercent ? "the memory for keys is nearly full"
        : null;

    /// <param name="limit">Null: all of the container, or half of it for a node that shares its process with an application.</param>
    /// <exception cref="SettingsException">There is too little memory.</exception>
    public static MemoryPlan PlanFor(MemoryPlan container, long? limit, bool ownsProcess)
    {
        long wanted = limit ?? (ownsProcess ? container.Bytes : Math.Max(container.Bytes / 2, MemoryPlan.BytesMin));
        long bytes = Math.Min(wanted, container.Bytes);
        if (bytes >= MemoryPlan.BytesMin)
            return new MemoryPlan(bytes, ownsProcess || limit is not null ? container.HeapBytes : container.HeapBytes / 2);
        throw new SettingsException($"too little memory: the process may use {bytes >> 20} MiB, and a node needs "
            + $"{MemoryPlan.BytesMin >> 20} MiB to start; give it {AdvisedBytesMin >> 20} MiB or more");
    }

    public static NodeMemory Start(ClusterSettings settings, bool ownsProcess, ILogger log)
    {
        var budget = MemoryBudget.OfProcess;
        var plan = PlanFor(MemoryPlan.OfContainer(), settings.MemoryLimit, ownsProcess);
        long? cacheBytes = settings.Get(ResourceSection.CacheSize);
        budget.Plan = plan = plan with { CacheBytesMax = Math.Min(cacheBytes ?? plan.CacheBytesMax, plan.Bytes) };
        if (ownsProcess) budget.Resident = new ResidentMemory(plan);
        if (settings.MemoryLimit > plan.Bytes) log.LogWarning("cluster.memory-limit is lowered to the memory that the process has");
        if (cacheBytes > plan.Bytes) log.LogWarning("cluster.cache-size is lowered to the node's {Limit} MiB", plan.Bytes >> 20);
        if (Math.Max(AdvisedBytesMin, settings.Shards * AdvisedBytesPerShard) is var advised && plan.Bytes < advised)
            log.LogWarning("too little memory for a busy node with {Shards} shards: give it {Advised} MiB", settings.Shards, advised >> 20);
        return new NodeMemory(budget, log);
    }

    /// <summary>Call it once the folder and the ports are taken, so that a refused start prints only its cause.</summary>
    public void LogPlan() => log.LogInformation(
        "{Limit} MiB of memory, of which keys may take {Keys} MiB and the cache {Cache} MiB",
        budget.Plan.Bytes >> 20, budget.Plan.KeyBytesMax >> 20, budget.Plan.CacheBytesMax >> 20);

    public void Tick(bool evicts)
    {
        _alarmPercent = evicts ? EvictingAlarmPercent : AlarmPercent;
        budget.Resident?.Review();
        if (budget.Resident is not null && _trims.IsDue(budget.KeyBytes, Environment.TickCount64)) ResidentMemory.Trim();
        var cache = CollectionCache.OfProcess;
        cache.LimitTo(budget.Plan.CacheBytesBeside(budget.UsedBytes - (budget.Resident is null ? 0 : cache.Bytes)));
        string? alarm = Alarm;
        if (alarm == _logged || Environment.TickCount64 < _quietUntil) return;
        _logged = alarm;
        if (alarm is null)
        {
            _quietUntil = Environment.TickCount64 + LogIntervalMillis;
            log.LogInformation("memory is no longer short");
            return;
        }

        if (budget.KeyRoom <= 0) _quietUntil = Environment.TickCount64 + LogIntervalMillis;
        log.LogWarning("{Alarm}. Keys take {Keys} of {KeysMax} MiB, the node {Used} of {Limit} MiB (cluster.memory-limit)",
            alarm, budget.KeyBytes >> 20, budget.Plan.KeyBytesMax >> 20, budget.UsedBytes >> 20, budget.Plan.Bytes >> 20);
    }
}
