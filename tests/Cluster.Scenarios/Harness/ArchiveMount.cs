using Cluster.Scenarios.Health;

namespace Cluster.Scenarios.Harness;

/// <summary>The folder above an archive, which stands for a file system that can be away.</summary>
internal sealed class ArchiveMount(string path)
{
    private string Away => path + "-away";

    /// <summary>A node creates no cluster without its archive. So it does that first, and then starts again without it.</summary>
    public async Task StartWithoutAsync(Member node)
    {
        Directory.CreateDirectory(path);
        await node.StartAsync();
        await node.StopAsync();
        Directory.Move(path, Away);
        await node.StartAsync();
    }

    public void Return() => Directory.Move(Away, path);
}
