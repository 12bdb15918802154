using System.Text.Json;
using Akka.Configuration;

namespace Cluster.Persistence;

/// <summary>Configures the plugins in an application's ActorSystem.</summary>
public static class DurablePersistence
{
    /// <summary>Makes both plugins the system's defaults. Use the result as the fallback of your own configuration.</summary>
    /// <param name="folder">Gets the subfolders journal and snapshot-store. A relative path starts at the working directory.</param>
    public static Config InFolder(string folder)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(folder);
        return ConfigurationFactory.ParseString(
            Section("journal", typeof(DurableJournal), folder) + Section("snapshot-store", typeof(DurableSnapshotStore), folder));
    }

    private static string Section(string name, Type plugin, string folder) => $$"""
        akka.persistence.{{name}}.plugin = cluster.persistence.{{name}}
        cluster.persistence.{{name}} {
          class = "{{plugin.FullName}}, {{plugin.Assembly.GetName().Name}}"
          plugin-dispatcher = akka.actor.default-dispatcher
          folder = "{{JsonEncodedText.Encode(Path.GetFullPath(Path.Combine(folder, name)))}}"
        }

        """;
}
