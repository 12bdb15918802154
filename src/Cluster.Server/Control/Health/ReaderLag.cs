using Cluster.Shards.Status;

namespace Cluster.Server.Control.Health;

/// <summary>What a reader has not applied yet, as the shards' leaders see it.</summary>
/// <param name="Records">In all shards.</param>
/// <param name="Millis">The age of the oldest of them.</param>
internal sealed record ReaderLag(long Records, long Millis)
{
    /// <summary>By reader, in the shards that this node leads. Null if they have none.</summary>
    public static Dictionary<Guid, ReaderLag>? InLed(ShardDirectory directory) =>
        directory.Serving.Where(cell => cell is { State: ShardState.Leading, Report.Leads: true }).SelectMany(cell => cell.Report.Replicas)
            .Where(replica => replica.Role == ShardRole.Reader)
            .GroupBy(replica => replica.Node, replica => new ReaderLag(replica.LagRecords, replica.LagMicros / 1000))
            .ToDictionary(reader => reader.Key, reader => reader.Aggregate(Add)) is { Count: > 0 } lags ? lags : null;

    /// <summary>Null if no leader has answered.</summary>
    public static ReaderLag? Of(Guid reader, IEnumerable<NodeFindings> answers) =>
        answers.Select(answer => answer.Readers?.GetValueOrDefault(reader)).OfType<ReaderLag>().ToList() is [_, ..] lags
            ? lags.Aggregate(Add)
            : null;

    private static ReaderLag Add(ReaderLag one, ReaderLag other) => new(one.Records + other.Records, Math.Max(one.Millis, other.Millis));
}
