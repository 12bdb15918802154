using Cluster.Platform;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Levels;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Bootstrap;

public sealed class BootstrapDeltasTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly BootstrapFile _file;
    private TopologyContent _content;

    public BootstrapDeltasTests()
    {
        _file = new BootstrapFile(CurrentPlatform.Files, _folder.Path);
        _content = TopologyContent.Initial(Guid.NewGuid(), 1, 3, [new(Guid.NewGuid(), "n", "", "", "", "")], Features.HighestLevel) with
        {
            SharedConfig = new(string.Join(',', Enumerable.Range(0, 500))),
        };
    }

    private string DeltasPath => Path.Combine(_folder.Path, BootstrapDeltas.FileName);

    private byte[] Whole => File.ReadAllBytes(Path.Combine(_folder.Path, BootstrapFile.FileName));

    private TopologyContent Stored => new BootstrapFile(CurrentPlatform.Files, _folder.Path).Load().Committed!;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Each_change_of_users_is_stored_and_few_rewrite_the_whole_file()
    {
        HashSet<string> wholes = [];
        for (int i = 0; i < 60; i++)
        {
            AddUser();
            Assert.Equal(_content.Encode(), Stored.Encode());
            wholes.Add(Convert.ToHexString(Whole));
        }

        Assert.InRange(wholes.Count, 2, 5);
    }

    [Fact]
    public void Any_other_change_is_stored_whole_and_the_older_deltas_do_not_apply_to_it()
    {
        AddUser();
        AddUser();
        Save(_content with { Replicas = 5 });
        Assert.Equal(_content.Encode(), Stored.Encode());
        File.Delete(DeltasPath);
        Assert.Equal(_content.Encode(), Stored.Encode());
    }

    [Fact]
    public void A_torn_delta_leaves_the_change_before_it()
    {
        AddUser();
        AddUser();
        long length = new FileInfo(DeltasPath).Length, epoch = _content.Epoch;
        AddUser();
        byte[] deltas = File.ReadAllBytes(DeltasPath);
        for (long cut = length; cut < deltas.Length; cut++)
        {
            File.WriteAllBytes(DeltasPath, deltas[..(int)cut]);
            Assert.Equal(epoch, Stored.Epoch);
        }
    }

    [Fact]
    public void The_golden_delta_changes_the_epoch_of_the_golden_topology()
    {
        static byte[] Golden(string name) => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, name));
        Assert.Equal(4711, TopologyContent.Decode(ByteDelta.Apply(Golden("topology-v9.bin"), Golden("topology-delta-v1.bin"))).Epoch);
    }

    private void AddUser() => Save(_content with { SharedConfig = new($"{_content.SharedConfig!.Json},user{_content.Epoch}") });

    private void Save(TopologyContent content)
    {
        _content = content with { Epoch = content.Epoch + 1 };
        _file.Save(BootstrapState.Empty with { Committed = _content });
    }
}
