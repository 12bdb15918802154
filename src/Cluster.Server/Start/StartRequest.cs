using Cluster.Server.Resources;
using Cluster.Server.Settings;

namespace Cluster.Server.Start;

/// <summary>
/// What starts one node, in the program or in an application. What it does follows from the data folder, so it can be repeated.
/// </summary>
/// <param name="Definitions">As -D takes them. Later ones override earlier ones.</param>
/// <param name="Authority">A file or a folder.</param>
internal sealed record StartRequest(
    string[] Files, string[] Definitions, string? Data, string? Listen = null, TokenSource? Token = null, string? Authority = null)
{
    /// <summary>The node has left its cluster, and joins it again with the secrets that it has.</summary>
    public bool Rejoins { get; init; }

    /// <summary>If set, it refuses a new node that has neither seed nodes nor a given bootstrap-expect.</summary>
    public string? RefusalToFoundAlone { get; init; }

    /// <summary>Gives the definition of the seed nodes, for settings that are complete but for those.</summary>
    public Func<ClusterSettings, Task<string>>? FindSeeds { get; init; }

    /// <summary>Writes what the folder lacks, and decides whether the node resumes, joins or founds.</summary>
    /// <exception cref="NodeRefusedException">The request does not fit the folder, or the cluster refuses it.</exception>
    /// <exception cref="SettingsException">A setting is invalid.</exception>
    public Task<PreparedStart> PrepareAsync() => new Preparation(this).RunAsync();

    /// <summary>Judges the settings and the folder as the next start will, beside the node that runs on them. Writes nothing.</summary>
    /// <inheritdoc cref="PrepareAsync" path="/exception"/>
    public void Try() => new Preparation(this).Try();
}

/// <param name="Notes">Lines for the operator.</param>
/// <param name="BringsArchive">The request names an archive for a restored cluster that has none.</param>
internal sealed record PreparedStart(LoadedSettings Settings, StartFolder Folder, IReadOnlyList<string> Notes, bool BringsArchive)
{
    /// <inheritdoc cref="Hosting.NodeHost.HasMadeSecrets"/>
    public bool HasMadeSecrets { get; init; }
}
