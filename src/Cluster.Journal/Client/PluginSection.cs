using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace Akka.Persistence.Replicated;

/// <summary>
/// What the HOCON section of one plugin means. It may override each key of akka.persistence.replicated.
/// C88: release 0.3.0 ignored those keys, so a section's data may lie in the common journal. It stays there until it is told otherwise.
/// </summary>
internal sealed class PluginSection
{
    public const string JournalFallback = "akka.persistence.journal-plugin-fallback";
    public const string SnapshotFallback = "akka.persistence.snapshot-store-plugin-fallback";

    /// <summary>Besides the keys of its fallbacks.</summary>
    private static readonly string[] KeysOfAkka = ["class", "plugin-id", "auto-initialize", "event-adapters", "event-adapter-bindings"];

    private readonly ActorSystem _system;
    private readonly string _path;
    private readonly Store _own;
    private readonly bool _isCertain;
    private Task<Store>? _chosen;

    public PluginSection(ActorSystem system, string path, Config? config = null)
    {
        config ??= system.Settings.Config.GetConfig(path) ?? throw new ConfigurationException($"there is no section {path}");
        (_system, _path, _own) = (system, path, Stores.Of(system).For(path, config));
        _isCertain = config.GetBoolean("separate") || !Stores.Of(system).HasCommon
            || Store.Of(system).Settings.Place == _own.Settings.Place;
        if (_isCertain) _chosen = Task.FromResult(_own);
    }

    public CancellationToken Life => _own.Life;

    /// <summary>Checks the section of a journal or snapshot store, and returns its codec.</summary>
    public static PayloadCodec CodecOf(ActorSystem system, string path, string fallbackPath)
    {
        var all = system.Settings.Config;
        var (section, fallback) = (all.GetConfig(path), all.GetConfig(fallbackPath));
        WarnOfUnknown(system, path, section, fallback.AsEnumerable().Select(setting => setting.Key));
        // Akka's fallback is JSON, which would replace the application's binding of System.Object in the whole system.
        string? serializer = section.HasPath("serializer") ? section.GetString("serializer")
            : fallback.GetString("serializer") is not "json" and var chosen ? chosen : null;
        if (serializer is { Length: > 0 } && !all.HasPath($"akka.actor.serializers.\"{serializer}\"")
            && !system.Settings.Setup.Get<Akka.Serialization.SerializationSetup>().HasValue)
            system.Log.Warning("{0}.serializer has no effect: akka.actor.serializers has no '{1}'", path, serializer);
        return new PayloadCodec((ExtendedActorSystem)system, serializer);
    }

    public static void WarnOfUnknown(ActorSystem system, string path, Config section, IEnumerable<string> known)
    {
        string[] all = [.. known, .. KeysOfAkka, .. StoreSettings.Keys, "separate"];
        foreach (string key in section.AsEnumerable().Select(setting => setting.Key).Except(all))
            system.Log.Warning("{0}.{1} has no effect: the replicated plugin has no such setting", path, key);
    }

    public Task<Store> StoreAsync() => _chosen is { IsFaulted: false } chosen ? chosen : _chosen = ChooseAsync();

    public async ValueTask<Partition> PartitionAsync(string name) => (await StoreAsync().ConfigureAwait(false)).PartitionOf(name);

    /// <summary>For an id without a snapshot. A journal that has only snapshots does not show its origin until one is asked for.</summary>
    public async Task RequireNoOldSnapshotAsync(string id)
    {
        if (_isCertain || await StoreAsync().ConfigureAwait(false) != _own) return;
        var common = Store.Of(_system).PartitionOf(id);
        if (!await new StoredSnapshots(common, id).FindAsync(SnapshotSelectionCriteria.Latest).AnyAsync().ConfigureAwait(false)
            || await common.Origin.ReadAsync().ConfigureAwait(false) != Origin.Empty) return;
        throw new ConfigurationException($"Release 0.3.0 has stored a snapshot of '{id}' in the journal of {StoreSettings.Path}. "
            + $"To use it, remove name and endpoints from {_path}. Otherwise set {_path}.separate = on");
    }

    /// <summary>Healthy if the leader of every partition answers, and the journal is open.</summary>
    public async Task<PersistenceHealthCheckResult> CheckHealthAsync()
    {
        try
        {
            await AskAsync().WaitAsync(TimeSpan.FromSeconds(3)).ConfigureAwait(false);
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Healthy);
        }
        catch (Exception failure) when (failure is IOException or TimeoutException)
        {
            string cause = failure is TimeoutException ? "Not every shard has answered within 3 s." : failure.Message;
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Unhealthy, cause, failure);
        }

        async Task AskAsync()
        {
            var store = await StoreAsync().ConfigureAwait(false);
            await Task.WhenAll(store.Partitions.Select(one => one.LastAsync(SeriesNames.Ids))).ConfigureAwait(false);
        }
    }

    private static Task<Origin[]> OriginsAsync(Store store) => Task.WhenAll(store.Partitions.Select(one => one.Origin.ReadAsync()));

    private async Task<Store> ChooseAsync()
    {
        var common = Store.Of(_system);
        try
        {
            if (!(await OriginsAsync(common).ConfigureAwait(false)).Contains(Origin.Release030)) return _own;
        }
        catch (IOException failure)
        {
            throw new IOException($"{_path} may have data of release 0.3.0 in the journal '{common.Settings.Name}', which cannot be read. "
                + $"If it has none, set {_path}.separate = on. {failure.Message}", failure);
        }

        try
        {
            if ((await OriginsAsync(_own).ConfigureAwait(false)).Contains(Origin.Later)) return _own;
        }
        catch (RefusedException refusal) when (refusal.Code is "NOPERM")
        {
            // The user has only the keys of the common journal.
        }

        _system.Log.Warning("{0} uses the journal '{1}' of {2} and not its own, because release 0.3.0 stored the data of all sections "
            + "there. If that is right, remove its name and endpoints. If it has no data there, set {0}.separate = on",
            _path, common.Settings.Name, StoreSettings.Path);
        return common;
    }
}
