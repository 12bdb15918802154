using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using Akka.Persistence.Hosting;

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

    /// <summary>The `LeaseImplementation` for a singleton, a shard region or the split brain resolver.</summary>
    public static LeaseOptionBase Lease { get; } = new LeaseOption();

    /// <summary>The fallback for an application without Akka.Hosting. It makes both plugins the defaults.</summary>
    public static Config DefaultConfiguration() => ConfigurationFactory.FromResource<Store>("Akka.Persistence.Replicated.reference.conf");

    /// <summary>Makes the journal and the snapshot store the defaults, with health checks, and adds the queries and the lease.</summary>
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
        return builder
            .AddHocon(options.ToConfig(), HoconAddMode.Prepend)
            .AddHocon(DefaultConfiguration(), HoconAddMode.Append)
            .WithJournal(new JournalPlugin(), (plugin => plugin.WithHealthCheck()) + journal)
            .WithSnapshot(new SnapshotPlugin(), plugin => plugin.WithHealthCheck())
            .StartActors((system, _) => { Store.Of(system); }); // a wrong setting ends the start
    }

    /// <summary>
    /// Copies the events and the latest snapshot of each id from other plugins, with their sequence numbers. A second run copies what is
    /// new. The events pass the read adapters of their journal and the write adapters of this one, which give them their tags.
    /// </summary>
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
        var limits = new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = cancellationToken };
        long copied = 0;
        await Parallel.ForEachAsync(persistenceIds, limits, async (id, stop) => Interlocked.Add(ref copied, await copy.CopyAsync(id, stop)))
            .ConfigureAwait(false);
        return copied;
    }

    private sealed class JournalPlugin() : JournalOptions(isDefault: true)
    {
        public override string Identifier { get; set; } = "replicated";

        protected override Config InternalDefaultConfig => DefaultConfiguration().GetConfig(JournalId);
    }

    private sealed class SnapshotPlugin() : SnapshotOptions(isDefault: true)
    {
        public override string Identifier { get; set; } = "replicated";

        protected override Config InternalDefaultConfig => DefaultConfiguration().GetConfig(SnapshotStoreId);
    }

    private sealed class LeaseOption : LeaseOptionBase
    {
        public override string ConfigPath => LeaseId;

        public override Type Class => typeof(ReplicatedLease);

        public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null) =>
            builder.AddHocon(DefaultConfiguration().GetConfig(LeaseId).MoveTo(LeaseId), HoconAddMode.Append);
    }
}
