using System.Runtime.CompilerServices;

namespace Cluster.Buckets.Documents;

/// <summary>
/// The bytes that one transaction has added to the changes of a collection or bucket, and removed from them. A watcher sees none of a
/// transaction's changes before its commit, and then needs time to read them. So a transaction removes only what was too much when it
/// began, and at most twice what it adds. A large transaction is thus protected by the older changes, which go first. Where those did not
/// fill the limit, the unused room counts as older changes. The changes exceed their limit by at most one transaction and half that room.
/// </summary>
/// <param name="excess">The bytes above the limit when the transaction began. Negative if there was room.</param>
/// <param name="room">The <see cref="Catalog.UnusedRoom"/> when the transaction began.</param>
internal sealed class ChangeTally(long limit, long excess, long room)
{
    private static readonly ConditionalWeakTable<PageTransaction, Dictionary<string, ChangeTally>> OfTransactions = [];

    public long Added { get; set; }

    public long Removed { get; set; }

    public bool MayRemove => Removed < Math.Min(excess, (2 * Added) - room);

    /// <inheritdoc cref="Catalog.UnusedRoom"/>
    public long UnusedRoom => Math.Max(0, Added > limit ? -excess : room - (2 * Added));

    /// <summary>All writes of a batch, or of a shared commit, get the same one.</summary>
    public static ChangeTally Of(PageTransaction transaction, Catalog catalog, long limit)
    {
        string collection = catalog.Name ?? "";
        var tallies = OfTransactions.GetOrCreateValue(transaction);
        return tallies.GetValueOrDefault(collection)
            ?? (tallies[collection] = new(limit, catalog.Counters.ChangeBytes - limit, catalog.UnusedRoom));
    }
}
