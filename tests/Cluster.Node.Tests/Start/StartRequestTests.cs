using Cluster.Actors.Membership;
using Cluster.Actors.Topology;
using Cluster.Node.CommandLine;
using Cluster.Node.Configuration;
using Cluster.Node.Start;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Shared;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Platform;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Start;

/// <summary>What `cluster start` makes of a folder before the node runs.</summary>
public sealed class StartRequestTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Without_options_the_node_has_the_set_and_stays_on_loopback()
    {
        var settings = (await PrepareAsync(listen: null)).Settings;
        Assert.Equal((DefaultSets.Newest, "127.0.0.1", false), (settings.Defaults, settings.Resp.Host, settings.Tls.AreGiven));
    }

    [Fact]
    public async Task An_empty_folder_on_loopback_founds_no_cluster_beside_the_archive_of_an_earlier_one()
    {
        using var archive = new TemporaryFolder();
        var root = Directory.CreateDirectory(Path.Combine(archive.Path, new ArchiveRoot("", Guid.NewGuid(), 0).Path));
        await File.WriteAllTextAsync(Path.Combine(root.FullName, ArchiveNames.Info(1)), "");
        var request = new StartRequest([], [$"cluster.archive.url={Definition.Quote(archive.Path)}"], _folder.Path, null, null, null);

        var refusal = await Assert.ThrowsAsync<NodeRefusedException>(request.PrepareAsync);

        Assert.Contains("use `cluster archive restore`", refusal.Message);
    }

    [Fact, Trait("Platform", "Linux")]
    public async Task A_founder_gets_TLS_a_secret_users_and_only_the_public_key_in_files_that_others_cannot_read()
    {
        var loaded = await PrepareAsync("127.0.0.1");
        Assert.True(loaded.Settings is { RespTls: true, HttpRequireTls: true, Secret.AreNeeded: true, Authority.IssuesOwn: true });
        var users = FirstUsers.Of(loaded.Settings.Get(RespSection.FirstUsers), new AccessControl([])).ToList();
        Assert.Equal(["admin"], users.Where(user => user is { IsOn: true, HasAllRights: true }).Select(user => user.Name));
        Assert.DoesNotContain(users, user => user.IsOpen);
        Assert.StartsWith("[\"age1", loaded.ValueOf("cluster.archive.recipients"));
        var files = Directory.GetFiles(_folder.Path, "*", SearchOption.AllDirectories);
        Assert.Single(files, file => File.ReadAllText(file).Contains("AGE-SECRET-KEY", StringComparison.Ordinal));
        if (!OperatingSystem.IsWindows())
            foreach (string file in files) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public async Task The_written_file_alone_runs_the_node_and_a_later_start_needs_no_listen()
    {
        var first = await PrepareAsync("localhost");
        StoreTopology(Founded(first));
        var plain = SettingsLoader.Load([new StartFolder(_folder.Path).NodeFile], [], dataDir: null).Settings;
        var again = (await PrepareAsync(listen: null)).Settings;
        Assert.All([plain, again], settings => Assert.Equal(
            (first.Settings.Secret.Hashes.Single(), "localhost", first.Settings.Tls),
            (settings.Secret.Hashes.Single(), settings.NodeName, settings.Tls)));
    }

    [Theory]
    [InlineData("0.0.0.0", "at which other machines reach this one")]
    [InlineData("db1:7379", "without a port")]
    [InlineData("[::1]:7379", "without a port")]
    [InlineData("", "expected a host name")]
    public async Task A_host_that_no_other_machine_could_use_is_refused(string host, string cause) =>
        Assert.Contains(cause, await RefusalAsync(host));

    [Fact]
    public async Task A_cluster_without_the_set_is_not_started_with_it()
    {
        StoreTopology(stored: null);
        Assert.Contains("cluster config adopt 0.5", await RefusalAsync(listen: null));
    }

    [Fact]
    public async Task A_cluster_without_a_password_is_not_opened_to_the_network()
    {
        StoreTopology(Founded(await PrepareAsync(listen: null)));
        Assert.Contains("needs no password", await RefusalAsync("127.0.0.1"));
    }

    [Theory]
    [InlineData("cluster.resp.password=late", "CONFIG SET requirepass")]
    [InlineData("cluster.archive.url=late", "cluster config set archive.url")]
    public async Task A_protection_that_a_later_start_could_not_give_is_refused(string definition, string remedy)
    {
        StoreTopology(Founded(await PrepareAsync(listen: null)));
        Assert.Contains(remedy, await RefusalAsync(listen: null, definition));
    }

    [Fact]
    public async Task One_node_is_not_founded_beside_the_data_of_several()
    {
        Directory.CreateDirectory(Path.Combine(_folder.Path, "node-1", "shard-0000"));
        Assert.Contains("--nodes", await RefusalAsync(listen: null));
    }

    private static SharedConfig Founded(LoadedSettings loaded) =>
        SharedDocument.Founding(
            StoredSettings.Of(loaded), FirstUsers.Of(loaded.Settings.Get(RespSection.FirstUsers), new AccessControl([])));

    private void StoreTopology(SharedConfig? stored)
    {
        var node = new NodeEntry(Guid.NewGuid(), "a", "", "", "", "");
        var topology = TopologyContent.Initial(Guid.NewGuid(), 1, 1, [node], FeatureLevels.StoredSettings);
        var state = BootstrapState.Empty with { Committed = topology with { SharedConfig = stored } };
        new BootstrapFile(CurrentPlatform.Files, _folder.Path).Save(state);
    }

    private async Task<LoadedSettings> PrepareAsync(string? listen, params string[] more) =>
        (await new StartRequest([], ["akka.remote.dot-netty.tcp.port=0", .. more], _folder.Path, listen, null, null).PrepareAsync())
        .Settings;

    private async Task<string> RefusalAsync(string? listen, params string[] more) =>
        (await Assert.ThrowsAsync<NodeRefusedException>(() => PrepareAsync(listen, more))).Message;
}
