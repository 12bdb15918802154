using System.Runtime.InteropServices;
using System.Text.Json;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;

namespace Cluster.Server.Api.Archive;

// For HTTP and the command line. Times are µs since 1970. Shard −1 is the meta shard.

/// <summary>It has no fields if the shards have no common restore point.</summary>
internal sealed record TimeWindow(long? From = null, long? Through = null, string? FromMoment = null, string? ThroughMoment = null)
{
    public static TimeWindow Of(RestoreRange? range) => range is { IsEmpty: false } some
        ? new(some.From, some.Through, RestorePlanner.Moment(some.From), RestorePlanner.Moment(some.Through))
        : new();
}

internal sealed record PointsDocument(
    Guid Cluster, long Generation, [Optional] int? Shards, long Bytes,
    [Optional] long? From, [Optional] long? Through, [Optional] string? FromMoment, [Optional] string? ThroughMoment,
    TimeWindow[] Windows, PointsDocument.Chain[] Chains, PointsDocument.Hole[] Missing, long[]? OlderGenerations = null)
{
    public sealed record Chain(int Shard, [Optional] string? Snapshot, long After, long Through, long FromTime, long ThroughTime);

    public sealed record Hole(int Shard, long First, long Last, string? Reason = null);

    public static PointsDocument Of(RestorePoints points)
    {
        var (from, through, fromMoment, throughMoment) = TimeWindow.Of(points.Possible);
        var chains = points.Shards.SelectMany(shard => shard.Chains, (shard, chain) => new Chain(
            shard.Shard, chain.Start?.Name, chain.StartMark.Lsn.Value, chain.End.Value,
            shard.Times.From(chain), shard.Times.CompleteThrough(chain.End)));
        var holes = points.Shards.SelectMany(shard => shard.Holes)
            .Select(hole => new Hole(hole.Shard, hole.First.Value, hole.Last.Value, hole.Gap?.Reason));
        return new(
            points.Root.Cluster, points.Root.Generation, points.ShardCount, points.StoredBytes, from, through, fromMoment, throughMoment,
            [.. points.Windows.Select(window => TimeWindow.Of(window))], [.. chains], [.. holes]);
    }
}

internal sealed record PlanDocument(
    [Optional] long? Generation, string Request, bool Possible,
    [Optional] long? From, [Optional] long? Through, [Optional] string? FromMoment, [Optional] string? ThroughMoment,
    long Bytes, long PlainBytes, PlanDocument.ShardRow[] Shards, string[] Problems, string[] Lacking, string[] Damage)
{
    public sealed record ShardRow(int Shard, [Optional] long? Lsn, [Optional] long? Time, [Optional] string? Snapshot, int Objects);

    public static PlanDocument Of(RestoreRequest request, RestorePlan plan, IEnumerable<ArchiveFinding> damage, long? generation = null)
    {
        var (from, through, fromMoment, throughMoment) = TimeWindow.Of(plan.Possible);
        var shards = plan.Shards.Select(shard =>
            new ShardRow(shard.Shard, shard.Through?.Value, shard.ThroughTime, shard.Start.Start?.Name, shard.Steps.Count));
        return new(
            generation, request.ToString(), plan.IsPossible, from, through, fromMoment, throughMoment, plan.StoredBytes, plan.PlainBytes,
            [.. shards], [.. plan.Problems.Select(problem => problem.Text)],
            LinesOf([.. plan.Lacking, .. plan.Approximations]), LinesOf(damage));
    }

    public static string[] LinesOf(IEnumerable<ArchiveFinding> findings) => [.. findings.Select(found => $"{found.Name}: {found.Text}")];
}

internal sealed record VerificationDocument(
    Guid Cluster, long Generation, bool Sound, long Objects, long Bytes, long HashesOnly, VerificationDocument.Finding[] Findings)
{
    public sealed record Finding(string Kind, bool Notice, string Name, string Text);

    public static VerificationDocument Of(ArchiveRoot root, ArchiveVerification found)
    {
        var findings = found.Findings.Select(one =>
            new Finding(JsonNamingPolicy.CamelCase.ConvertName(one.Kind.ToString()), one.IsNotice, one.Name, one.Text));
        return new(root.Cluster, root.Generation, found.IsSound, found.Objects, found.Bytes, found.HashesOnly, [.. findings]);
    }
}
