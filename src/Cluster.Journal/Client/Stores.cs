using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Event;

namespace Akka.Persistence.Replicated.Client;

/// <summary>The stores of an ActorSystem, which end with it. Plugins with equal settings share one.</summary>
internal sealed class Stores : IExtension
{
    private readonly CancellationTokenSource _life = new();
    private readonly ConcurrentDictionary<object, Store> _stores = new();
    private readonly StoreSettings.LocalEndpoint? _local;
    private readonly ILoggingAdapter _log;

    private Stores(ExtendedActorSystem system)
    {
        _log = Logging.GetLogger(system, typeof(Store));
        var services = system.Settings.Setup.Get<DependencyResolverSetup>();
        _local = services.HasValue ? services.Value.DependencyResolver.GetService<StoreSettings.LocalEndpoint>() : null;
        Common = system.Settings.Config.WithFallback(ReplicatedPersistence.DefaultConfiguration()).GetConfig(StoreSettings.Path);
        string[] known = [.. StoreSettings.Keys, PluginSection.Separate];
        if (Common.AsEnumerable().Select(setting => setting.Key).Except(known).FirstOrDefault() is { } unknown)
            throw new ConfigurationException($"{StoreSettings.Path}.{unknown}: there is no such setting");
        system.RegisterOnTermination(_life.Cancel);
    }

    /// <summary>The section akka.persistence.replicated.</summary>
    public Config Common { get; }

    public static Stores Of(ActorSystem system) => system.WithExtension<Stores, Provider>();

    public Store For(string path, Config section)
    {
        bool hasOwn = StoreSettings.Keys.Any(section.HasPath);
        var config = hasOwn ? section.WithFallback(Common) : Common;
        var settings = new StoreSettings(config, _local, hasOwn ? path : StoreSettings.Path)
        {
            Moved = (former, present) => _log.Info("The journal has moved from {Former} to {Node}", former, present),
        };
        var tls = (settings.Tls, config.GetString("tls-authority"), config.GetString("tls-alias"));
        var key = (settings.Place, settings.User, settings.Password, tls, settings.Timeout);
        return _stores.GetOrAdd(key, _ => new Store(settings, _life.Token));
    }

    private sealed class Provider : ExtensionIdProvider<Stores>
    {
        public override Stores CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
