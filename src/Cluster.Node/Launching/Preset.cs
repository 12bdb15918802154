using Cluster.Node.Configuration;
using Cluster.Node.Local;

namespace Cluster.Node.Launching;

/// <summary>How a verb comes to its nodes' settings. This one, of `node` and `local`, takes them as given and writes no file.</summary>
internal class Preset
{
    public static readonly Preset AsGiven = new();

    /// <summary>For a node in this process. The action, if any, gets the node before it starts.</summary>
    public virtual Task<(LoadedSettings Settings, Action<NodeHost>? Prepare)> LoadAsync(Launch launch, TextWriter errors) =>
        Task.FromResult<(LoadedSettings, Action<NodeHost>?)>((SettingsLoader.Load(launch.Files, launch.Definitions, launch.Data), null));

    /// <summary>Why the line that has started that node no longer fits its cluster, or null.</summary>
    public virtual string? ProblemOfRepeating(NodeHost host) => null;

    /// <summary>For nodes in child processes.</summary>
    public virtual Task<LocalPlan> PlanAsync(Launch launch, int count) =>
        Task.FromResult(LocalPlan.Create(count, launch.Definitions, launch.Data, launch.Files));
}
