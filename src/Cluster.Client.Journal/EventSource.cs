using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Replicated;
using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Events;
using Cluster.Client.Subscriptions;
using Cluster.Feed;

namespace Cluster.Client.Journal;

/// <summary>The arguments of "addevent" are the persistence id, the number, the time, each tag, and the body.</summary>
internal sealed class EventSource<T> : Source<JournalEvent<T>>
{
    private const int FirstTag = 3;

    private readonly ClusterClient _client;
    private readonly ExtendedActorSystem _system;
    private readonly PayloadCodec _codec;
    private readonly string _plugin, _journal;
    private readonly string? _tag;
    private readonly byte[] _prefix;

    public EventSource(ClusterClient client, ExtendedActorSystem system, string plugin, string? tag)
    {
        if (system.Settings.Config.GetConfig(plugin) is not { } section || !PluginSection.HasClass<ReplicatedJournal>(section))
            throw new InvalidOperationException($"{plugin} is no replicated journal. Add WithReplicatedPersistence to the ActorSystem.");
        _client = client;
        _system = system;
        _plugin = plugin;
        _tag = tag;
        _codec = new(system);
        _journal = PluginSection.StoreOf(system, plugin).Settings.Name;
        _prefix = Encoding.UTF8.GetBytes(KeyPrefix);
    }

    /// <summary>It names no class, so that renaming one causes no rebuild.</summary>
    public override string Description => _tag is null ? $"events of {_journal}" : $"events of {_journal} with the tag {_tag}";

    public override string Rules => OwnRedis.RulesToRead(KeyPrefix);

    private string KeyPrefix => $"journal:{_journal}:";

    public override Task CheckRightsAsync() => OwnRedis.RequireReadableAsync(_client, database: 0, KeyPrefix);

    public override string? ReasonToStartOver(FeedChange change, bool canRebuild) => base.ReasonToStartOver(change, canRebuild)
        ?? (canRebuild && change.Operation == "deletepartition" && IsOfJournal(change) ? "its journal was dropped" : null);

    public override bool Selects(FeedChange change) =>
        change.Operation == "addevent" && IsOfJournal(change) && (_tag is null || TagsOf(change).Contains(_tag));

    public override Task<List<JournalEvent<T>>> TranslateAsync(IEnumerable<FeedChange> changes, SubscriptionContext context) =>
        Task.FromResult(changes.SelectMany(EventsOf).ToList());

    private static string[] TagsOf(FeedChange change) =>
        [.. change.Arguments.Take(FirstTag..^1).Select(static tag => Encoding.UTF8.GetString(tag.Span))];

    private bool IsOfJournal(FeedChange change) => change.Key.Span.StartsWith(_prefix);

    private IEnumerable<JournalEvent<T>> EventsOf(FeedChange change)
    {
        var stored = StoredEvent.ReadBody(time: 0, TagsOf(change), new Entry(0, change.Arguments[^1]));
        if (stored.IsGap) return [];
        string id = Encoding.UTF8.GetString(change.Arguments[0].Span);
        long number = long.Parse(change.Arguments[1].Span, CultureInfo.InvariantCulture);
        object payload = _codec.Read(stored.Payload);
        var adapter = Persistence.Instance.Apply(_system).AdaptersFor(_plugin).Get(payload.GetType());
        return adapter.FromJournal(payload, stored.Manifest).Events.OfType<T>()
            .Select(one => new JournalEvent<T>(id, number, one, stored.Tags, new(stored.Timestamp, TimeSpan.Zero)));
    }
}
