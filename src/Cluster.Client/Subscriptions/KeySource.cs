using System.Globalization;
using System.Text;
using Cluster.Feed;
using ClusterConnections;

namespace Cluster.Client.Subscriptions;

internal sealed class KeySource(ClusterClient client, string prefix, int database) : Source<KeyChange>
{
    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(prefix);

    public override string Description => $"keys {prefix}* of database {database}";

    public override FeedSource Feed => FeedSource.Keys(prefix, database);

    public override bool HasOneOrder => false;

    public override string Rules => OwnRedis.RulesToRead(prefix);

    public override bool Delivers(Written written) => written is Written.Key key && Follows(key.Database, key.Name);

    public override Task CheckRightsAsync() => OwnRedis.RequireReadableAsync(client, database, prefix);

    public override string? ReasonToStartOver(FeedChange change, bool canRebuild) => base.ReasonToStartOver(change, canRebuild)
        ?? (canRebuild && ReplacesDatabase(change) ? "its database was flushed or swapped" : null)
        ?? (BringsUnknownValue(change) ? "a key that is too large for the feed was renamed, copied or moved into its prefix" : null);

    public override bool Selects(FeedChange change) => change.Operation switch
    {
        "flush" or "swapdb" => ReplacesDatabase(change),
        _ => Follows(change.Database, change.Key.Span),
    };

    public override Task<List<KeyChange>> TranslateAsync(IEnumerable<FeedChange> changes, SubscriptionContext context) =>
        Task.FromResult(changes.Select(static change => new KeyChange(change)).ToList());

    private bool Follows(int keyDatabase, ReadOnlySpan<byte> key) =>
        keyDatabase == database && key.StartsWith(_prefix) && !ReservedNames.Contains(key);

    /// <summary>The value did not fit into the note. A read would give a later one, whose changes are still to come.</summary>
    private bool BringsUnknownValue(FeedChange change) => change.Operation == "copyfrom" && Selects(change);

    private bool ReplacesDatabase(FeedChange change) => change.Operation switch
    {
        "flush" => change.Database == database,
        "swapdb" => change.Database == database || int.Parse(change.Arguments[^1].Span, CultureInfo.InvariantCulture) == database,
        _ => false,
    };
}
