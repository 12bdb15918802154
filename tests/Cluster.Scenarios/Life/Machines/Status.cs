namespace Cluster.Scenarios.Life.Machines;

/// <summary>The fields of GET /api/status that an operator acts on.</summary>
internal sealed record Status(
    Status.Node[] Nodes, Status.Shard[] Shards, Status.Judgement Verdict, string[]? Advice, Status.Archive? Backup)
{
    public bool IsHealthy => Verdict.Health == "healthy";

    /// <summary>All advice, alarms and remedies.</summary>
    public string Warnings => string.Join('\n', Verdict.Alarms.Select(alarm => alarm.ToString()).Concat(Advice ?? []));

    internal sealed record Node(string Name, string Status, int Replicas, int Leads, bool MayStop, string? Role);

    internal sealed record Shard(string? Leader);

    internal sealed record Judgement(string Health, string Summary, Alarm[] Alarms);

    internal sealed record Alarm(string Kind, string Text, string Remedy)
    {
        public override string ToString() => $"{Kind}: {Text} ({Remedy})";
    }

    internal sealed record Archive(DateTime? RestorableTo, DateTime? CheckedAt);
}
