using System.Text;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Streams;
using Cluster.Node.Import;
using Cluster.Server.Api.Recovery;
using Cluster.Shards.PubSub;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>A consumer group with its consumers and pending entries. Two are equal if they would deliver the same.</summary>
internal sealed class StreamGroup(byte[] name, StreamId last, long entriesRead)
{
    private readonly List<Action<IValueSink>> _parts = [sink => sink.Group(name, last, entriesRead)];

    private ulong Sum
    {
        get
        {
            var digest = new ValueDigest(KeyType.Stream, horizon: 0);
            WriteTo(digest);
            return digest.Sum;
        }
    }

    public bool HasReleased { get; set; }

    public void Add(Action<IValueSink> part) => _parts.Add(part);

    public void WriteTo(IValueSink sink) => _parts.ForEach(part => part(sink));

    public override bool Equals(object? other) => other is StreamGroup group && group.Sum == Sum;

    public override int GetHashCode() => Sum.GetHashCode();
}

/// <summary>A whole stream in memory.</summary>
internal sealed class StreamContent : IValueSink
{
    private static readonly Comparer<StreamId> ById = Comparer<StreamId>.Create((a, b) => a < b ? -1 : a > b ? 1 : 0);

    private StreamGroup? _group;

    public SortedDictionary<StreamId, ElementValue> Entries { get; } = new(ById);

    public Dictionary<byte[], StreamGroup> Groups { get; } = new(NameComparer.Instance);

    public StreamCounters Totals { get; set; }

    public ProducerState ProducerState { get; set; } = ProducerState.Default;

    /// <summary>The entries by their idempotent IDs. Producers and names are in Latin-1.</summary>
    public Dictionary<(string Producer, string Name), StreamId> Ids { get; } = [];

    /// <param name="key">Null or missing for an empty one.</param>
    /// <exception cref="KeyChangedException">The key was written meanwhile.</exception>
    public static StreamContent Of(DumpedKey? key)
    {
        var content = new StreamContent();
        if (key is { Exists: true }) key.ReadInto(content);
        return content;
    }

    /// <summary>As <see cref="DumpedKey.Payloads"/>.</summary>
    public List<byte[]> Payloads()
    {
        List<byte[]> payloads = [];
        var encoder = new ValueEncoder(earlierParts: payload => payloads.Add(payload.ToArray()));
        bool hasOptions = ProducerState != ProducerState.Default || Ids.Count > 0 || Groups.Values.Any(static group => group.HasReleased);
        encoder.Begin(hasOptions ? DumpType.StreamWithReleases : DumpType.Stream);
        encoder.Producers(ProducerState);
        foreach (var (id, items) in Entries) encoder.Entry(id, items.Bytes);
        encoder.Counters(Totals);
        foreach (var group in Groups.Values) group.WriteTo(encoder);
        var ids = Ids.OrderBy(static id => id.Key.Producer, StringComparer.Ordinal).ThenBy(static id => id.Value, ById);
        foreach (var ((producer, name), entry) in ids)
            encoder.Idempotent(new IdempotentId(Encoding.Latin1.GetBytes(producer), Encoding.Latin1.GetBytes(name), entry));
        payloads.Add(encoder.EndPayload().ToArray());
        return payloads;
    }

    public void Element(scoped ReadOnlySpan<byte> element, scoped ReadOnlySpan<byte> value, long expiresAt) =>
        throw new NotSupportedException();

    public void Entry(StreamId id, scoped ReadOnlySpan<byte> items) => Entries[id] = new ElementValue(items.ToArray(), 0);

    public void Counters(StreamCounters counters) => Totals = counters;

    public void Group(scoped ReadOnlySpan<byte> name, StreamId last, long entriesRead)
    {
        // A later part of a large stream repeats its last group.
        byte[] copy = name.ToArray();
        if (!Groups.TryGetValue(copy, out _group)) Groups[copy] = _group = new StreamGroup(copy, last, entriesRead);
    }

    public void Consumer(scoped ReadOnlySpan<byte> name, long seenAt, long activeAt)
    {
        byte[] copy = name.ToArray();
        _group!.Add(sink => sink.Consumer(copy, seenAt, activeAt));
    }

    public void Pending(StreamId id, long deliveredAt, long deliveries) => _group!.Add(sink => sink.Pending(id, deliveredAt, deliveries));

    public void Released(StreamId id, long deliveries)
    {
        _group!.Add(sink => sink.Released(id, deliveries));
        _group.HasReleased = true;
    }

    public void Producers(ProducerState state) => ProducerState = state;

    public void Idempotent(scoped IdempotentId id) =>
        Ids[(Encoding.Latin1.GetString(id.Producer), Encoding.Latin1.GetString(id.Name))] = id.Entry;
}
