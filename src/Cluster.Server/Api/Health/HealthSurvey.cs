using Cluster.Actors;
using Cluster.Actors.Shards.Core;
using Cluster.Commands.Placement;
using Cluster.Server.Api.Access;
using Cluster.Server.Http;
using Cluster.Server.Http.Documents;
using Cluster.Server.Redis.Diagnostics;

namespace Cluster.Server.Api.Health;

/// <summary>What one node answers about itself.</summary>
/// <param name="Replicas">See <see cref="ReplicaWatch.Read"/>. Null while it starts, and for an older release.</param>
/// <param name="Readers">By node, in the shards that this one leads.</param>
/// <param name="Backup">Null without an archive.</param>
internal sealed record NodeFindings(
    Alarm[] Alarms, string? Replicas = null, CrossShardRefusals[]? CrossShard = null, Dictionary<Guid, ReaderLag>? Readers = null,
    BackupStatus? Backup = null, string[]? Advice = null)
{
    /// <summary>Without the names of keys that the caller may not read.</summary>
    public NodeFindings For(Caller caller) => this with
    {
        CrossShard = CrossShard?.Select(one => one with { Keys = Array.FindAll(one.Keys, key => caller.MaySee(key.Database, key.Name)) })
            .ToArray(),
    };

    /// <summary>Release 0.3.0 sends only the texts of its alarms.</summary>
    public static NodeFindings OfOlder(string[] alarms) => new([.. alarms.Select(text => Alarm.Of(
        AlarmKind.OlderRelease, text, "Upgrade that node. Until then, look its messages up in the manual of its release."))]);

    /// <summary>For such a release.</summary>
    public string[] Texts() => [.. Alarms.Select(alarm => alarm.Text)];
}

/// <summary>Collects the facts for the verdict. Each node speaks for its own replicas. Thread-safe; it wakes no shard.</summary>
internal sealed class HealthSurvey(NodeContext node, NodeShards shards, WritePolicy policy)
{
    public Guid Self => node.Contact.Self.Id;

    public string OwnReplicas => node.Replicas.Read(shards, new MonotonicClock(node.Time).Now);

    /// <param name="answers">Of the nodes that have just been asked. Without them their reports count, which are up to 1 s old.</param>
    /// <param name="gathered">Has the states of the replicas on older releases.</param>
    public ClusterHealth Take(IReadOnlyDictionary<Guid, NodeFindings>? answers = null, TopologyView? gathered = null)
    {
        if (node.Topology is not { Content: var content } topology) return ClusterHealth.Starting;
        var nodes = content.Nodes.ToDictionary(entry => entry.Id, entry =>
        {
            var report = node.Members.LastReportOf(entry.Id);
            bool isReached = entry.Id == Self || (answers?.ContainsKey(entry.Id) ?? (topology.Hears(entry.Id) && IsLinked(report)));
            var facts = new NodeFacts(
                entry.Id, entry.Name, content.MarkOf(entry.Id).Duty, isReached, report?.Unheard ?? [], node.CutLinks.Contains(entry.Id))
            {
                Region = entry.Region,
                IsReader = content.IsReader(entry.Id),
                IsSuperseded = content.MarkOf(entry.Id).Duty != NodeDuty.Serving && !isReached
                    && content.Nodes.Any(other => other.Id != entry.Id && other.Remote == entry.Remote),
            };
            string? letters = entry.Id == Self ? OwnReplicas : answers?.GetValueOrDefault(entry.Id)?.Replicas ?? report?.Replicas;
            return (Facts: facts, Letters: letters);
        });
        var views = gathered?.Shards.ToDictionary(shard => shard.Shard);
        var map = shards.Router.Map;
        return new(
            content.Replicas, [.. nodes.Values.Select(one => one.Facts).OrderBy(one => one.Name, StringComparer.Ordinal)],
            [.. content.RunningShards.Select(FactsOf)], HasShrunk: content.HasLostVoter) { Policy = policy };

        ShardFacts FactsOf(int shard)
        {
            var (cell, planned, view) = (shards.Directory[shard], content.PlacementOf(shard), views?.GetValueOrDefault(shard));
            var members = MembersOf(cell);
            if (view is { Leader: not null } && view.Term >= members.Term)
                members = members with { Term = view.Term, Leader = view.Leader };
            var voters = members.Voters.IsEmpty ? planned : members.Voters;
            var replicas = voters.Concat(content.Unsettled(shard, members.Learners));
            return new(shard, members.Term, members.Leader, [.. replicas.Select(ReplicaOf)], planned)
            {
                Readers = [.. content.ReadersOf(shard).Except(voters).Select(ReplicaOf)],
                Life = shard == ShardId.Meta ? ShardLife.Serving : map[shard].Life,
                IsPinned = content.IsPinned(shard),
                CommitLsn = view?.CommitLsn ?? cell.CommitLsn,
                Bytes = cell.Size.Bytes,
            };

            ReplicaFacts ReplicaOf(Guid id)
            {
                var (facts, letters) = nodes.TryGetValue(id, out var known) ? known : (new(id, $"{id}", NodeDuty.GivenUp, false, []), null);
                var condition = !facts.IsReached ? ReplicaCondition.Unreached
                    : letters is not null ? ReplicaWatch.ConditionOf(letters, shard)
                    : OfOlder(view is not null ? view.Replicas : cell.IsRunning ? cell.Replicas : [], id);
                return new(facts, voters.Contains(id), condition);
            }
        }
    }

    /// <summary>An older release tells only the other replicas of a shard.</summary>
    private static ReplicaCondition OfOlder(IReadOnlyList<ReplicaStatus> known, Guid id) =>
        known.FirstOrDefault(replica => replica.Node == id)?.State switch
        {
            null or ShardState.Leading or ShardState.Replicating => ReplicaCondition.Current,
            ShardState.CatchingUp => ReplicaCondition.Behind,
            ShardState.Fenced => ReplicaCondition.Fenced,
            ShardState.Stopping => ReplicaCondition.Stopping,
            _ => ReplicaCondition.Opening,
        };

    /// <summary>A report says nothing once its process has ended.</summary>
    private bool IsLinked(NodeReport? report) =>
        report is not null && node.Links.All.Any(link => link.Node == report.Node && link.Connected && link.Process == report.ProcessId);

    /// <summary>By the leader's report, unless the local replica knows better.</summary>
    private ShardMembers MembersOf(ShardCell cell)
    {
        var members = node.Members[cell.Shard];
        if (!cell.IsRunning) return members;
        if (cell.Leadership is { Leader: { } leader, Term: var term } && term >= members.Term)
            members = members with { Term = term, Leader = leader };
        if (members.Leader != Self && !members.Voters.IsEmpty) return members;
        var byVote = cell.Replicas.ToLookup(replica => replica.Votes, replica => replica.Node);
        return members with { Voters = [.. byVote[true]], Learners = [.. byVote[false]] };
    }
}
