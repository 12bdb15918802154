using Akka.Actor;

namespace Cluster.Server.Settings;

/// <summary>Validates cluster.persistence at startup. The plugins read it later, when a mistake can no longer fail the start.</summary>
internal static class PersistenceRules
{
    private const string Section = "cluster.persistence";

    public static void Check(SettingsReader reader, string dataDir)
    {
        if (CheckPlugin(reader, "journal", "DurableJournal", dataDir)
            == CheckPlugin(reader, "snapshot-store", "DurableSnapshotStore", dataDir))
            throw reader.Wrong($"{Section}.snapshot-store.folder", "a folder other than the journal's");
    }

    /// <param name="ownClass">It is not looked up, because that would load assemblies which the node may never need.</param>
    /// <returns>The plugin's folder.</returns>
    private static string CheckPlugin(SettingsReader reader, string name, string ownClass, string dataDir)
    {
        string plugin = $"{Section}.{name}";
        string type = reader.Text($"{plugin}.class");
        if (type != $"Cluster.Persistence.{ownClass}, Cluster.Persistence" && !typeof(ActorBase).IsAssignableFrom(AkkaRules.TypeOf(type)))
            throw reader.Wrong($"{plugin}.class", "a plugin's type, as \"Type, Assembly\"");
        string dispatcher = reader.Text($"{plugin}.plugin-dispatcher");
        if (!AkkaKeys.IsDispatcher(dispatcher, reader))
            throw reader.Wrong($"{plugin}.plugin-dispatcher", "the path of a dispatcher's section");
        string folder = reader.Text($"{plugin}.folder");
        if (folder.Length == 0) return Path.Combine(dataDir, "persistence", name);
        folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));
        for (string? path = folder; path is not null; path = Path.GetDirectoryName(path))
            if (File.Exists(path)) throw reader.Wrong($"{plugin}.folder", $"a folder ({path} is a file)");
        return folder;
    }
}
