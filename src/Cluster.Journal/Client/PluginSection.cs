using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace Akka.Persistence.Replicated.Client;

/// <summary>What the HOCON section of one plugin means. Its own connection settings count only if it is separate.</summary>
internal static class PluginSection
{
    public const string Separate = "separate";
    public const string JournalFallback = "akka.persistence.journal-plugin-fallback";
    public const string SnapshotFallback = "akka.persistence.snapshot-store-plugin-fallback";

    /// <summary>Besides the keys of its fallbacks.</summary>
    private static readonly string[] KeysOfAkka = ["class", "plugin-id", "auto-initialize", "event-adapters", "event-adapter-bindings"];

    public static bool IsSeparate(ActorSystem system, Config section) =>
        section.HasPath(Separate) ? section.GetBoolean(Separate) : system.Settings.Config.GetBoolean($"{StoreSettings.Path}.{Separate}");

    /// <summary>Release 0.3.0 ignored those settings, so the data of such a section lies in the common journal.</summary>
    public static Store StoreOf(ActorSystem system, string path, Config? section = null)
    {
        section ??= system.Settings.Config.GetConfig(path) ?? throw new ConfigurationException($"there is no section {path}");
        if (IsSeparate(system, section)) return Stores.Of(system).For(path, section);
        foreach (string key in StoreSettings.Keys.Where(section.HasPath))
        {
            system.Log.Warning("{0}.{1} has no effect: all sections share the journal of {2}. Set {2}.separate = on to give each its own. "
                + "What is stored does not move", path, key, StoreSettings.Path);
        }

        return Store.Of(system);
    }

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
        string[] all = [.. known, .. KeysOfAkka, .. StoreSettings.Keys, Separate];
        foreach (string key in section.AsEnumerable().Select(setting => setting.Key).Except(all))
            system.Log.Warning("{0}.{1} has no effect: the replicated plugin has no such setting", path, key);
    }
}
