namespace Cluster.Scenarios.Harness;

/// <summary>A temporary folder that is deleted on disposal.</summary>
internal sealed class Folder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory($"cluster-scenarios-{Environment.ProcessId}-").FullName;

    /// <summary>Keeps the folder for debugging.</summary>
    public bool Keep { get; set; }

    public void Dispose()
    {
        if (!Keep) Directory.Delete(Path, recursive: true);
    }
}
