using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace Akka.Persistence.Replicated.Client;

/// <summary>What the HOCON section of one plugin means. Its own settings override those of the common section.</summary>
internal static class PluginSection
{
    public const string Separate = "separate";
    public const string JournalFallback = "akka.persistence.journal-plugin-fallback";
    public const string SnapshotFallback = "akka.persistence.snapshot-store-plugin-fallback";

    /// <summary>Besides the keys of its fallbacks.</summary>
    private static readonly string[] KeysOfAkka = ["class", "plugin-id", "auto-initialize", "event-adapters", "event-adapter-bindings"];

    public static Store StoreOf(ActorSystem system, string path, Config? section = null)
    {
        section ??= system.Settings.Config.GetConfig(path) ?? throw new ConfigurationException($"there is no section {path}");
        var stores = Stores.Of(system);
        CheckSeparate(path, section, stores.Common);
        return stores.For(path, section);
    }

    /// <summary>Akka starts a plugin only when an actor needs it. This finds a section that would fail then.</summary>
    public static void CheckAll(ActorSystem system)
    {
        var common = Stores.Of(system).Common;
        Check(system.Settings.Config, prefix: "");

        void Check(Config parent, string prefix)
        {
            foreach (var (name, _) in parent.AsEnumerable().Where(setting => setting.Value.IsObject() && !setting.Key.Contains('"')))
            {
                if (parent.GetConfig($"\"{name}\"") is not { IsEmpty: false } section) continue;
                if (HasClass<ReplicatedJournal>(section) || HasClass<ReplicatedSnapshotStore>(section))
                    CheckSeparate(prefix + name, section, common);
                else
                    Check(section, $"{prefix}{name}.");
            }
        }
    }

    public static bool HasClass<T>(Config section) =>
        section.GetValue("class") is { } value && value.IsString() && value.GetString()?.Split(',')[0].Trim() == typeof(T).FullName;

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

    /// <summary>
    /// Without separate = on, releases up to 0.6.0 kept the data of every section in the common journal. An actor would silently recover
    /// an empty state from another place, so the application must say which it means.
    /// </summary>
    private static void CheckSeparate(string path, Config section, Config common)
    {
        var own = section.WithFallback(common);
        bool isCommonPlace = own.GetString("name") == common.GetString("name")
            && own.GetStringList("endpoints").ToHashSet().SetEquals(common.GetStringList("endpoints"));
        if (isCommonPlace || own.GetBoolean(Separate)) return;
        throw new ConfigurationException(
            $"{path} has its own name or endpoints, but what it has stored so far lies in the journal of {StoreSettings.Path}. "
            + $"To go on with that data, remove name and endpoints from the section. To use its own journal, set {path}.separate = on; "
            + "nothing that is stored moves there");
    }
}
