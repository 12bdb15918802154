using System.Text;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Server.Api.Archive;
using Cluster.Storage.Levels;

namespace Cluster.Node.Verbs.Archive;

/// <summary>A moment of an archive, and how to read it.</summary>
internal sealed record ArchivedMoment(OpenArchive Archive, RestoreRequest Request, TextWriter Errors)
{
    /// <summary>A listing of a running archive can miss objects that are being merged. A recent moment is then looked for again.</summary>
    private static readonly TimeSpan PlanTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The place for the temporary folder; null for the system's.</summary>
    public string? Scratch { get; init; }

    public bool AcceptGap { get; init; }

    /// <summary>Visits the records after this moment, up to a later one, in order.</summary>
    /// <param name="log">The name of a database or bucket, to read only the shards that have had it. Null for all.</param>
    /// <exception cref="RestoreRefusedException">The archive lacks a moment, or some of the records.</exception>
    public async Task ReadRecordsUntilAsync(ArchivedMoment end, string? log, ArchivedRecordVisitor visit, CancellationToken cancellation)
    {
        var planning = await Archive.PlanningAsync(cancellation).ConfigureAwait(false);
        var from = await PlanAsync(planning, cancellation).ConfigureAwait(false);
        var to = await end.PlanAsync(planning, cancellation).ConfigureAwait(false);
        var shards = log is null
            ? planning.Catalog.RequiredShards.Where(shard => shard >= 0)
            : ChangeSearch.ShardsOf(planning.Catalog, database: 0, Encoding.UTF8.GetBytes(log));
        var records = new RecordsBetween(Archive.Store, planning, Archive.Identities, Archive.Retries);
        await records.ReadAsync(from, to, shards, visit, cancellation).ConfigureAwait(false);
    }

    /// <summary>Whether the cluster's feature level allowed it at this moment, and so at all later ones.</summary>
    public async Task<bool> AllowedAsync(Feature feature, CancellationToken cancellation)
    {
        var planning = await Archive.PlanningAsync(cancellation).ConfigureAwait(false);
        var plan = await PlanAsync(planning, cancellation).ConfigureAwait(false);
        var topology = await RestoredPast.ReadTopologyAsync(Archive, plan, planning, cancellation).ConfigureAwait(false);
        return topology?.Features.Allows(feature) == true;
    }

    private async Task<RestorePlan> PlanAsync(RestorePlanSession planning, CancellationToken cancellation)
    {
        var plan = await planning.PlanSoonAsync(Request, PlanTimeout, Errors.WriteLine, cancellation).ConfigureAwait(false);
        return plan.IsPossible ? plan : throw new RestoreRefusedException(plan.Problems, planning.Damage);
    }
}
