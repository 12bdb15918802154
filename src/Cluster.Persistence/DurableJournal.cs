using System.Collections.Immutable;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Cluster.Persistence.Log;

namespace Cluster.Persistence;

/// <summary>
/// A journal in one append-only log. A write completes after its record is synced; writes of different actors share syncs. Unserializable
/// and oversized events are rejected. A failed sync fails that write, whose outcome is unknown, and all later ones. Cancellation is
/// ignored: an appended record cannot be withdrawn, and Akka has already reported the timeout. A stale writer's write fails
/// instead of being rejected, because only a failure stops its actor.
/// </summary>
public class DurableJournal : AsyncWriteJournal
{
    private const int Kind = -2;

    /// <summary>A replay gives up its worker after this much, so that other recoveries do not wait for its end.</summary>
    private const int BytesPerTurn = 64 << 10;

    private readonly PluginSettings _settings;
    private readonly PluginLog _log;
    private readonly PayloadCodec _codec;
    private readonly PersistenceExtension _plugins = Akka.Persistence.Persistence.Instance.Apply(Context.System);
    private readonly string _pluginId = Context.Self.Path.Name;

    public DurableJournal(Config config)
    {
        _settings = PluginSettings.Read(config);
        _codec = PayloadCodec.Of((ExtendedActorSystem)Context.System, _pluginId, config);
        _log = PluginLogs.Of(Context.System).For(_settings, Kind);
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        var entries = await _log.Query(log => log.Find(persistenceId, fromSequenceNr, toSequenceNr, max)).ConfigureAwait(false);
        for (int next = 0; next < entries.Count;) next = await _log.Read(log => ReplayFrom(next, log)).ConfigureAwait(false);

        int ReplayFrom(int next, PersistenceLog log)
        {
            for (long bytes = 0; next < entries.Count && bytes < BytesPerTurn; bytes += entries[next++].Length)
                if (log.Read(entries[next]) is { } content) recoveryCallback(Represent(persistenceId, content));
            return next;
        }
    }

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        _log.Query(log => log.Highest(persistenceId));

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        List<Exception?> outcomes = [];
        List<EntryBatch> batches = [];
        foreach (AtomicWrite write in messages)
        {
            Exception? rejection = TryEncode(write, out EntryBatch? batch);
            if (rejection is null) batches.Add(batch!);
            outcomes.Add(rejection);
        }

        try
        {
            if (batches.Count > 0) await _log.Write(batches).ConfigureAwait(false);
        }
        catch (WriteRefusedException refusal)
        {
            for (int i = 0; i < outcomes.Count; i++) outcomes[i] ??= refusal;
        }

        return outcomes.TrueForAll(static outcome => outcome is null) ? null! : ImmutableList.CreateRange<Exception>(outcomes!);
    }

    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _log.DeleteTo(persistenceId, toSequenceNr);

    /// <summary>Returns the reason for rejecting the write, or null.</summary>
    private Exception? TryEncode(AtomicWrite write, out EntryBatch? batch)
    {
        batch = null;
        try
        {
            var events = (IImmutableList<IPersistentRepresentation>)write.Payload;
            List<EntryContent> entries = new(events.Count);
            foreach (IPersistentRepresentation @event in events) entries.Add(Encode(@event));
            EntryBatch encoded = new(write.PersistenceId, entries) { IsFenced = true };
            long length = EntryFormat.WriteLength(encoded);
            if (length > _settings.WriteBytesMax) return new PayloadTooLargeException(write.PersistenceId, length, _settings.WriteBytesMax);
            batch = encoded;
            return null;
        }
        catch (Exception error)
        {
            // A serialization error affects only this write.
            return error;
        }
    }

    private EntryContent Encode(IPersistentRepresentation @event)
    {
        var tagged = @event.Payload as Tagged?;
        var (serializer, manifest, bytes) = _codec.Write(tagged is { } wrapper ? wrapper.Payload : @event.Payload);
        return new EntryContent(@event.SequenceNr, @event.Timestamp, serializer, @event.WriterGuid, @event.Manifest, manifest, bytes)
        {
            Tags = tagged?.Tags?.ToArray() ?? [],
        };
    }

    private bool IsAdapted(JsonElement json, string manifest) =>
        !_plugins.AdaptersFor(_pluginId).Get<JsonElement>().FromJournal(json, manifest).Events.Any(one => one is JsonElement);

    private Persistent Represent(string persistenceId, EntryContent content) => new(
        _codec.ReadEvent(content.Serializer, content.PayloadManifest, content.Payload, json => IsAdapted(json, content.Manifest)),
        content.SequenceNr,
        persistenceId,
        content.Manifest,
        isDeleted: false,
        ActorRefs.NoSender,
        content.Writer,
        content.Ticks);
}
