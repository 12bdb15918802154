using Cluster.Node.Verbs.Archive;

namespace Cluster.Node.Verbs.Recovery;

/// <summary>One run of `archive restore --into`, as all kinds of data see it.</summary>
/// <param name="Address">The running cluster, as the user has typed it.</param>
/// <param name="NewName">Another name for the bucket, database or journal, or a prefix for keys.</param>
internal sealed record RestoreJob(ArchivedMoment Moment, string Address, string? NewName, RestoreReview Review);
