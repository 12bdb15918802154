using System.Globalization;
using System.Text;
using Cluster.Feed;
using ClusterConnections;

namespace Cluster.Client.Subscriptions;

internal sealed class KeySource(ClusterClient client, string prefix, int database) : Source<KeyChange>
{
    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(prefix);

    public override string Description => $"keys {prefix}* of database {database}";

    public override string Rules => OwnRedis.RulesToRead(prefix);

    public override bool Delivers(Written written) => written is Written.Key key && Follows(key.Database, key.Name);

    public override Task CheckRightsAsync() => OwnRedis.RequireReadableAsync(client, database, prefix);

    public override string? ReasonToStartOver(FeedChange change, bool canRebuild) => base.ReasonToStartOver(change, canRebuild)
        ?? (canRebuild && ReplacesDatabase(change) ? "its database was flushed or swapped" : null)
        ?? (canRebuild && BringsUnknownValue(change) ? "a key was renamed, copied or moved from outside its prefix" : null);

    public override bool Selects(FeedChange change) => change.Operation switch
    {
        "flush" or "swapdb" => ReplacesDatabase(change),
        "loadlibrary" or "deletelibrary" or "addevent" or "deleteevents" or "deletepartition" => false,
        _ => Follows(change.Database, change.Key.Span),
    };

    public override Task<List<KeyChange>> TranslateAsync(IEnumerable<FeedChange> changes, SubscriptionContext context) =>
        Task.FromResult(changes.Select(static change => new KeyChange(change)).ToList());

    private bool Follows(int keyDatabase, ReadOnlySpan<byte> key) =>
        keyDatabase == database && key.StartsWith(_prefix) && !ReservedNames.Contains(key);

    /// <summary>The feed has only the other key's name. A read would give a later value, whose changes are still to come.</summary>
    private bool BringsUnknownValue(FeedChange change) => change.Operation == "copyfrom" && Selects(change)
        && !Follows(int.Parse(change.Arguments[1].Span, CultureInfo.InvariantCulture), change.Arguments[0].Span);

    private bool ReplacesDatabase(FeedChange change) => change.Operation switch
    {
        "flush" => change.Database == database,
        "swapdb" => change.Database == database || int.Parse(change.Arguments[^1].Span, CultureInfo.InvariantCulture) == database,
        _ => false,
    };
}
