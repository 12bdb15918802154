using System.Collections.Concurrent;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http;

namespace Cluster.Server.Control.Health;

/// <summary>Whether the node is ready, and if not, why.</summary>
internal sealed class NodeHealth
{
    private volatile string? _notReadyBecause = "starting";
    private volatile bool _hasCaughtUp;

    /// <summary>Null until the shards are known.</summary>
    internal ShardAvailability? Shards { get; set; }

    /// <inheritdoc cref="Shards"/>
    internal HealthSurvey? Survey { get; set; }

    internal ClusterHealth Verdict => Survey?.Take() ?? ClusterHealth.Starting;

    /// <summary>Why the node serves no data, whatever its shards do. Returns null if it does.</summary>
    internal Func<string?> Hold { get; set; } = static () => null;

    /// <summary>The free space that writes may still take.</summary>
    internal Func<long> SpareDiskBytes { get; set; } = static () => long.MaxValue;

    /// <summary>The SQLite databases or buckets whose files are not yet up to date after the start, in words; or null.</summary>
    internal Func<string?> Rebuilding { get; set; } = static () => null;

    /// <summary>Null = ready. The host sets it while the node starts or stops; in between the shards decide.</summary>
    public string? NotReadyBecause { get => _notReadyBecause ?? NotReadyAfterStart; set => _notReadyBecause = value; }

    /// <summary>Why requests fail here, even once the node has taken all steps of its start.</summary>
    internal string? NotReadyAfterStart => Shards?.Problem() ?? Hold();

    /// <summary>What the node itself waits for, apart from its shards.</summary>
    internal string? Pending => _notReadyBecause ?? Hold();

    /// <summary>Null unless the disk hangs or fails, and another node leads. So one node serves even if all disks do.</summary>
    internal Func<string?> DiskProblem { get; set; } = static () => null;

    /// <summary>A request that waits here will not end, unlike one at a node that only lags or stops.</summary>
    internal bool IsStuck => Verdict.IsCutOff || DiskProblem() is not null;

    /// <inheritdoc cref="ClusterHealth.WhyNotServing"/>
    internal string? NotServingBecause
    {
        get
        {
            if (_notReadyBecause is not null || Survey is not { } survey) return Pending;
            var verdict = survey.Take();
            if (verdict.Shards is not [] && !verdict.AwaitedOn(survey.Self).Any()) _hasCaughtUp = true;
            return verdict.WhyNotServing(survey.Self, _hasCaughtUp) ?? Hold() ?? DiskProblem();
        }
    }

    /// <inheritdoc cref="ClusterHealth.WhyNotReplicated"/>
    internal string? NotReplicatedBecause => _notReadyBecause ?? Survey?.Take().WhyNotReplicated(Survey.Self) ?? Hold()
        ?? (Rebuilding() is { } what ? $"this node still rebuilds {what}" : null);

    /// <summary>What this node has yet to do after its start. Unlike <see cref="NotReplicatedBecause"/>, no other node counts.</summary>
    internal string? NotInServiceBecause => Pending
        ?? ShardList.After("its replica is catching up", Verdict.AwaitedOn(Survey?.Self ?? Guid.Empty).Select(shard => shard.Shard))
        ?? (Rebuilding() is { } what ? $"it still rebuilds {what}" : null);

    /// <summary>The meta shard is about to end the <see cref="Hold"/>: a majority of its voters runs and has room.</summary>
    internal bool IsHoldEnding => Hold() is not null && Verdict.Meta is { } meta
        && meta.Voters.Count(voter => voter is { Runs: true, IsFull: false } or { Condition: ReplicaCondition.Opening }) >= meta.Majority;

    /// <inheritdoc cref="ClusterHealth.WhyNotStop"/>
    internal string? NotStoppableBecause => Verdict.WhyNotStop(Survey?.Self ?? Guid.Empty);

    /// <summary>Unlike <see cref="NotReplicatedBecause"/>, it ends also in a cluster of too few nodes.</summary>
    internal bool AwaitsReplicas => Pending is not null || Rebuilding() is not null || Verdict.IsSettling(Survey?.Self ?? Guid.Empty);

    internal ConcurrentQueue<Func<IEnumerable<Alarm>>> AlarmSources { get; } = new();

    internal ConcurrentQueue<Func<IEnumerable<Advice>>> AdviceSources { get; } = new();

    internal SettingsWatch? Settings { get; set; }

    /// <summary>Null until the node has its routes.</summary>
    internal StopPermit? Permit { get; set; }

    /// <summary>Null for a node that is embedded in an application.</summary>
    internal SelfRestart? Restart { get; set; }

    /// <summary>Each part is added when it starts.</summary>
    internal ConcurrentQueue<IMonitored> Monitored { get; } = new();
}
