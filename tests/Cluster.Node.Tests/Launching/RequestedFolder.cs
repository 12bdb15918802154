using Cluster.Actors.Peers.Security;
using Cluster.Archive.Layout;
using Cluster.Archive.Verify;
using Cluster.Platform;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Start;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Launching;

/// <summary>A data folder that starts are prepared in, and room for files beside it. No node runs.</summary>
internal sealed class RequestedFolder : IDisposable
{
    public const string Seeds = "akka.cluster.seed-nodes=[\"akka.tcp://cluster@127.0.0.1:1\"]";

    private static readonly string[] FreePorts = ["akka.remote.dot-netty.tcp.port=0", "cluster.resp.port=0", "cluster.http.port=0"];

    private readonly TemporaryFolder _root = new();

    public RequestedFolder() => Directory.CreateDirectory(Data);

    public string Data => Beside("data");

    public StartFolder Start => new(Data);

    public static SharedConfig Founded(LoadedSettings loaded) => SharedDocument.Founding(
        StoredSettings.Of(loaded),
        FirstUsers.Of(loaded.Settings.Get(RespSection.FirstUsers), new AccessControl(loaded.Settings.RespPassword.Hashes)));

    public static async Task<string> RefusalAsync(StartRequest request) =>
        (await Assert.ThrowsAsync<NodeRefusedException>(request.PrepareAsync)).Message;

    public static void AssertSecret(string expected, LoadedSettings loaded) =>
        Assert.Equal(new SharedSecrets(expected).Hashes, loaded.Settings.Secret.Hashes);

    public string Beside(string name) => Path.Combine(_root.Path, name);

    public StartRequest Request(params string[] definitions) => new([], [.. FreePorts, .. definitions], Data);

    public async Task<LoadedSettings> PrepareAsync(params string[] definitions) => (await Request(definitions).PrepareAsync()).Settings;

    public void StoreTopology(SharedConfig? stored, int nodes = 1, bool isRestored = false)
    {
        NodeEntry[] entries = [.. Enumerable.Range(0, nodes).Select(number => new NodeEntry(Guid.NewGuid(), $"n{number}", "", "", "", ""))];
        var topology = TopologyContent.Initial(Guid.NewGuid(), 1, 1, [.. entries]);
        topology = topology with { SharedConfig = stored, RestoredFrom = isRestored ? Guid.NewGuid() : null };
        new BootstrapFile(CurrentPlatform.Files, Data).Save(BootstrapState.Empty with { Committed = topology });
    }

    /// <summary>Returns the definition of an archive that another cluster has written to.</summary>
    public string ArchiveOfAnother()
    {
        var root = Directory.CreateDirectory(Path.Combine(Beside("archive"), new ArchiveRoot("", Guid.NewGuid(), 0).Path));
        File.WriteAllText(Path.Combine(root.FullName, ArchiveNames.Info(1)), "");
        return $"cluster.archive.url={Definition.Quote(Beside("archive"))}";
    }

    /// <summary>Each file with its content, but for the empty one of the lock.</summary>
    public string[] Files() =>
    [
        .. Directory.GetFiles(Data, "*", SearchOption.AllDirectories).Where(file => Path.GetFileName(file) != "node.lock").Order()
            .Select(file => $"{file} {Convert.ToHexString(File.ReadAllBytes(file))}"),
    ];

    public void Dispose() => _root.Dispose();
}
