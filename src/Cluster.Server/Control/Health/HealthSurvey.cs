using System.Text;
using Cluster.Actors;
using Cluster.Commands.Placement;
using Cluster.Replication;
using Cluster.Server.Http;
using Cluster.Server.Http.Documents;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Execution;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Server.Control.Health;

/// <summary>Collects the facts for the verdict. Each node speaks for its own replicas. Thread-safe; it wakes no shard.</summary>
internal sealed class HealthSurvey(NodeContext node, NodeShards shards, WritePolicy policy)
{
    public Guid Self => node.Contact.Self.Id;

    /// <summary>Returns why the node answers every command with -LOADING, or null.</summary>
    public Func<string?> Loading { private get; init; } = static () => null;

    public NodeAdmission OwnAdmission
    {
        get
        {
            long now = new MonotonicClock(node.Time).Now;
            ShardCell[] led = [.. shards.Directory.Serving.Where(cell => cell.State == ShardState.Leading)];
            var errors =
                from cell in led
                let error = ErrorOf(cell, now)
                where error is not null
                select (cell.Shard, error);
            bool isAtMaxmemory = led is not [] && shards.Directory.Shares.IsFull;
            return new($"{policy}", Loading(), errors.ToDictionary() is { Count: > 0 } some ? some : null, isAtMaxmemory ? true : null);
        }
    }

    public string OwnReplicas => node.Replicas.Read(shards, new MonotonicClock(node.Time).Now);

    /// <inheritdoc cref="ReplicaWatch.HasAnnouncedStop"/>
    public void Announce(bool isStopping) => node.Replicas.HasAnnouncedStop = isStopping;

    /// <param name="answers">Of the nodes that have just been asked. Without them their reports count, which are up to 1 s old.</param>
    /// <param name="gathered">Has the states of the replicas on older releases.</param>
    public ClusterHealth Take(IReadOnlyDictionary<Guid, NodeFindings>? answers = null, TopologyView? gathered = null)
    {
        if (node.Topology is not { Content: var content } topology) return ClusterHealth.Starting;
        var admissions = (answers ?? new Dictionary<Guid, NodeFindings>()).ToDictionary(one => one.Key, one => one.Value.Admission);
        admissions[Self] = OwnAdmission;
        var nodes = content.Nodes.ToDictionary(entry => entry.Id, entry =>
        {
            var report = node.Members.LastReportOf(entry.Id);
            bool isReached = entry.Id == Self || (answers?.ContainsKey(entry.Id) ?? (topology.Hears(entry.Id) && IsLinked(report)));
            var facts = new NodeFacts(
                entry.Id, entry.Name, content.MarkOf(entry.Id).Duty, isReached, report?.Unheard ?? [], node.CutLinks.Contains(entry.Id))
            {
                Region = entry.Region,
                Release = answers?.GetValueOrDefault(entry.Id)?.Release,
                Loading = admissions.GetValueOrDefault(entry.Id)?.Loading,
                NewAddress = NewAddressOf(entry),
                IsReader = content.IsReader(entry.Id),
                IsSuperseded = content.MarkOf(entry.Id).Duty != NodeDuty.Serving && !isReached
                    && content.Nodes.Any(other => other.Id != entry.Id && other.Remote == entry.Remote),
            };
            string? letters = entry.Id == Self ? OwnReplicas : LettersOf(answers?.GetValueOrDefault(entry.Id), report);
            return (Facts: facts, Letters: letters);
        });
        var views = gathered?.Shards.ToDictionary(shard => shard.Shard);
        var map = shards.Router.Map;
        return new(
            content.Replicas, [.. nodes.Values.Select(one => one.Facts).OrderBy(one => one.Name, StringComparer.Ordinal)],
            [.. content.RunningShards.Select(FactsOf)], HasShrunk: content.HasLostVoter)
        {
            Policies = [.. admissions.Values.Select(PolicyOf).Distinct()],
            IsAtMaxmemory = admissions.Values.Any(admission => admission?.IsAtMaxmemory == true),
        };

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
                Error = members.Leader is { } leader ? admissions.GetValueOrDefault(leader)?.Errors?.GetValueOrDefault(shard) : null,
                IsPinned = content.IsPinned(shard),
                CommitLsn = view?.CommitLsn ?? cell.CommitLsn,
                Bytes = cell.Size.AllBytes,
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

    private static string? ErrorOf(ShardCell cell, long now) =>
        PolicyCheck.ErrorOf(cell) is { IsEmpty: false } error ? Encoding.UTF8.GetString(error) : cell.Refusals.LastingAt(now);

    /// <summary>A node that reports letters and answers without any is starting. Its last report is that of an earlier process.</summary>
    private static string? LettersOf(NodeFindings? answer, NodeReport? report) =>
        answer is null ? report?.Replicas : answer.Replicas ?? (report is { Replicas: null } ? null : "");

    /// <summary>An older release is taken to have this node's.</summary>
    private WritePolicy PolicyOf(NodeAdmission? admission) => WritePolicy.TryParse(admission?.Policy ?? "", out var said) ? said : policy;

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

    /// <summary>A restored node has had no address. The scheme changes with TLS.</summary>
    private string? NewAddressOf(NodeEntry entry)
    {
        string actual = entry.Id == Self ? node.Contact.Self.Remote : node.AddressOf(entry);
        return entry.Remote != NodeEntry.NoAddress && actual != node.InOwnScheme(entry.Remote) ? actual : null;
    }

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
