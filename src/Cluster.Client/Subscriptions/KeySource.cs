using System.Globalization;
using System.Text;
using Cluster.Feed;
using ClusterConnections;

namespace Cluster.Client.Subscriptions;

internal sealed class KeySource(ClusterClient client, string prefix, int database) : Source<KeyChange>
{
    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(prefix);

    public override string Description => $"keys {prefix}* of database {database}";

    public override Task CheckRightsAsync() => OwnRedis.RequireReadableAsync(client, database, prefix);

    public override string? ReasonToStartOver(FeedChange change, bool canRebuild) => base.ReasonToStartOver(change, canRebuild)
        ?? (canRebuild && ReplacesDatabase(change) ? "its database was flushed or swapped" : null);

    public override bool Selects(FeedChange change) => change.Operation switch
    {
        "flush" or "swapdb" => ReplacesDatabase(change),
        "loadlibrary" or "deletelibrary" or "addevent" or "deleteevents" or "deletepartition" => false,
        _ => change.Database == database && change.Key.Span.StartsWith(_prefix) && !ReservedNames.Contains(change.Key.Span),
    };

    public override Task<List<KeyChange>> TranslateAsync(IEnumerable<FeedChange> changes, SubscriptionContext context) =>
        Task.FromResult(changes.Select(static change => new KeyChange(change)).ToList());

    private bool ReplacesDatabase(FeedChange change) => change.Operation switch
    {
        "flush" => change.Database == database,
        "swapdb" => change.Database == database || int.Parse(change.Arguments[^1].Span, CultureInfo.InvariantCulture) == database,
        _ => false,
    };
}
