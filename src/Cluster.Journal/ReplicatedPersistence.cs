using System.Text;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using Akka.Persistence.Hosting;
using Akka.Persistence.Replicated.Copy;

namespace Akka.Persistence.Replicated;

/// <summary>Sets up the journal, the snapshot store, the read journal and the lease that keep their data in Cluster.</summary>
public static class ReplicatedPersistence
{
    /// <summary>The plugin id of the journal.</summary>
    public const string JournalId = "akka.persistence.journal.replicated";

    /// <summary>The plugin id of the snapshot store.</summary>
    public const string SnapshotStoreId = "akka.persistence.snapshot-store.replicated";

    /// <summary>The configuration path of the lease, for `use-lease` and `lease-implementation`.</summary>
    public const string LeaseId = "akka.coordination.lease.replicated";

    internal const string UsualIdentifier = "replicated";

    /// <summary>The `LeaseImplementation` for a singleton, a shard region or the split brain resolver.</summary>
    public static LeaseOptionBase Lease { get; } = new LeaseOption();

    /// <summary>The fallback for an application without Akka.Hosting. It makes both plugins the defaults.</summary>
    public static Config DefaultConfiguration() => ConfigurationFactory
        .ParseString($"akka.persistence {{ journal.plugin = {JournalId}, snapshot-store.plugin = {SnapshotStoreId} }}")
        .WithFallback(PluginConfiguration()).Root.ToConfig();

    /// <summary>A fallback that adds the plugins, and leaves the default ones alone.</summary>
    /// <param name="identifier">As <see cref="ReplicatedPersistenceOptions.PluginIdentifier"/>.</param>
    public static Config PluginConfiguration(string identifier = UsualIdentifier)
    {
        if (string.IsNullOrEmpty(identifier) || !identifier.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_'))
            throw new ConfigurationException($"a plugin's identifier takes letters, digits and the signs - _, unlike '{identifier}'");
        var reference = ConfigurationFactory.FromResource<Store>("Akka.Persistence.Replicated.reference.conf");
        if (identifier == UsualIdentifier) return reference;
        Config own = $$"""
            akka.persistence.journal.{{identifier}} { name = "{{identifier}}", separate = on }
            akka.persistence.snapshot-store.{{identifier}} { name = "{{identifier}}", separate = on }
            akka.persistence.query.journal.{{identifier}}.write-plugin = akka.persistence.journal.{{identifier}}
            """;
        foreach (string usual in (string[])[JournalId, SnapshotStoreId, ReplicatedReadJournal.Identifier])
            own = own.WithFallback(reference.GetConfig(usual).MoveTo(usual[..^UsualIdentifier.Length] + identifier));
        return own.WithFallback(reference);
    }

    /// <summary>Adds a journal and a snapshot store with health checks, the queries and the lease.</summary>
    /// <param name="builder">The builder of AddAkka.</param>
    /// <param name="configure">Says how to reach the cluster. An embedded node without a password needs nothing.</param>
    /// <param name="journal">Adds event adapters.</param>
    public static AkkaConfigurationBuilder WithReplicatedPersistence(
        this AkkaConfigurationBuilder builder, Action<ReplicatedPersistenceOptions>? configure = null,
        Action<AkkaPersistenceJournalBuilder>? journal = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = new ReplicatedPersistenceOptions();
        configure?.Invoke(options);
        bool isDefault = options.IsDefaultPlugin ?? options.PluginIdentifier == UsualIdentifier;
        var events = new JournalPlugin(options.PluginIdentifier, isDefault);
        return builder
            .AddHocon(PluginConfiguration(options.PluginIdentifier), HoconAddMode.Append)
            .AddHocon(options.ToConfig(), HoconAddMode.Prepend)
            .WithJournal(events, (plugin => plugin.WithHealthCheck()) + journal)
            .WithSnapshot(new SnapshotPlugin(options.PluginIdentifier, isDefault), plugin => plugin.WithHealthCheck())
            .StartActors((system, _) =>
            {
                // A wrong setting ends the start.
                PluginSection.StoreOf(system, events.PluginId);
                PluginSection.CheckAll(system);
            });
    }

    /// <summary>
    /// Copies the events and the latest snapshot of each id from other plugins, with their sequence numbers. A second run copies what has
    /// changed. The events pass the read adapters of their journal and the write adapters of this one.
    /// For Akka.Persistence.Sql, `cluster journal migrate` does more: it keeps the stored bytes and the order.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// Some ids might recover another state. Its Data has the reason for each of them. All others are copied.
    /// </exception>
    /// <param name="system">A system in which both the old and the replicated plugins are configured.</param>
    /// <param name="persistenceIds">What to copy. No actor may use these ids in the replicated journal yet.</param>
    /// <param name="journalId">The plugin id of the old journal.</param>
    /// <param name="snapshotStoreId">The plugin id of the old snapshot store; null copies no snapshots.</param>
    /// <param name="cancellationToken">Stops the copy.</param>
    /// <returns>The number of copied events.</returns>
    public static async Task<long> CopyAsync(
        ActorSystem system, IEnumerable<string> persistenceIds, string journalId, string? snapshotStoreId,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(journalId);
        var copy = new JournalCopy((ExtendedActorSystem)system, journalId, snapshotStoreId);
        return await copy.CopyAsync([.. persistenceIds], cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Akka.Hosting would override a serializer that the application's HOCON names.</summary>
    private static StringBuilder WithoutSerializer(StringBuilder hocon) => hocon.Replace("serializer = null", "");

    private sealed class JournalPlugin(string identifier, bool isDefault) : JournalOptions(isDefault)
    {
        public override string Identifier { get; set; } = identifier;

        protected override Config InternalDefaultConfig => PluginConfiguration().GetConfig(JournalId);

        protected override StringBuilder Build(StringBuilder sb) => WithoutSerializer(base.Build(sb));
    }

    private sealed class SnapshotPlugin(string identifier, bool isDefault) : SnapshotOptions(isDefault)
    {
        public override string Identifier { get; set; } = identifier;

        protected override Config InternalDefaultConfig => PluginConfiguration().GetConfig(SnapshotStoreId);

        protected override StringBuilder Build(StringBuilder sb) => WithoutSerializer(base.Build(sb));
    }

    private sealed class LeaseOption : LeaseOptionBase
    {
        public override string ConfigPath => LeaseId;

        public override Type Class => typeof(ReplicatedLease);

        public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null) =>
            builder.AddHocon(DefaultConfiguration().GetConfig(LeaseId).MoveTo(LeaseId), HoconAddMode.Append);
    }
}
