using Cluster.Buckets.Documents;
using Cluster.Buckets.Pages;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>What the parts of one bucket on this node share.</summary>
/// <param name="Timeout">How long a request waits for its turn, and a commit for progress.</param>
internal sealed record BucketContext(PageLog Log, Guid Node, string Folder, TimeSpan Timeout, ILogger Logger, CancellationToken Stop)
{
    /// <summary>Transactions below this size are not replaced by a snapshot.</summary>
    public long SnapshotAfterBytes { get; init; } = 16 << 20;

    /// <summary>The pause after a snapshot that has failed.</summary>
    public int SnapshotRetryMillis { get; init; } = 10_000;

    /// <summary>How long the request that makes the copy catch up waits for that. The work goes on without it.</summary>
    public TimeSpan CatchUpTimeout { get; init; } = Timeout + TimeSpan.FromMinutes(1);

    public long ChangeBytes { get; init; } = 4 << 20;

    public int ChangeDocumentBytes { get; init; } = 1024;

    /// <summary>The cluster's time of day, so that one wrong clock expires nothing.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    public ExpiryClock? ExpiryClock { get; init; }

    /// <summary>The one that all copies on this node share.</summary>
    public PageCache? Cache { get; init; }

    /// <summary>False for the node's own lists of names, which no undo reads.</summary>
    public bool MarksRewrites { get; init; }

    /// <summary>Whether commits have <see cref="EntrySteps"/>.</summary>
    public Func<bool> KeepsSteps { get; init; } = () => true;

    /// <summary>The collections whose changes slots want.</summary>
    public SourceDemand Demand { get; init; } = SourceDemand.None;

    /// <summary>Only for a name whose bucket was deleted.</summary>
    public Func<Task<BucketLegacy>> ReadLegacyAsync { get; init; } = () => Task.FromResult(BucketLegacy.None);
}
