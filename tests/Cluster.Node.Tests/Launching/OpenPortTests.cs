using Cluster.Server.Control.UserLines;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Xunit;
using static Cluster.Node.Tests.Launching.RequestedFolder;

namespace Cluster.Node.Tests.Launching;

/// <summary>Which starts may have a Redis port beyond loopback. None opens a port.</summary>
public sealed class OpenPortTests : IDisposable
{
    private const string Password = "cluster.resp.password=p", Insecure = "cluster.allow-insecure=on";

    private static readonly string[] Everywhere = ["cluster.resp.host=0.0.0.0", "cluster.resp.announce-host=127.0.0.1"];

    private readonly RequestedFolder _folder = new();

    private string PasswordFile => _folder.Start.Keep.PasswordFileOf("default");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_new_single_node_makes_a_password_and_says_where_it_is()
    {
        var start = await _folder.Request(Everywhere).PrepareAsync();

        Assert.Contains(PasswordFile, Assert.Single(start.Notes));
        var access = new AccessControl([]);
        access.Share(FirstUsers.Of(start.Settings.Settings.Get(RespSection.FirstUsers), access), fallback: null);
        Assert.NotNull(access.Authenticate("default"u8, File.ReadAllBytes(PasswordFile).AsSpan(..^1)));
        Assert.Null(access.Authenticate("default"u8, "another"u8));
        _folder.StoreTopology(Founded(start.Settings));
        Assert.Empty((await _folder.Request(Everywhere).PrepareAsync()).Notes);
    }

    [Theory]
    [InlineData(Password)]
    [InlineData(Insecure)]
    [InlineData(Seeds)]
    [InlineData("cluster.resp.host=127.0.0.1")]
    public async Task No_other_new_node_makes_one(string definition)
    {
        await _folder.PrepareAsync([.. Everywhere, definition]);
        Assert.False(File.Exists(PasswordFile));
    }

    [Theory]
    [InlineData(Seeds, "cluster.bootstrap-expect=3")]
    [InlineData("cluster.resp.first-users=[\"user default on nopass ~* +get\"]")]
    public async Task Several_founders_or_given_users_without_a_password_are_refused(params string[] definitions) =>
        Assert.Contains("Set cluster.resp.password", await RefusalAsync(_folder.Request([.. Everywhere, .. definitions])));

    [Theory]
    [InlineData(false, 1, "Set cluster.resp.password")]
    [InlineData(false, 3, "Set cluster.resp.password")]
    [InlineData(true, 1, "CONFIG SET requirepass")]
    [InlineData(true, 3, "CONFIG SET requirepass")]
    public async Task An_existing_open_node_is_refused_and_its_folder_stays_as_it_is(bool storesUsers, int nodes, string step)
    {
        _folder.StoreTopology(storesUsers ? Founded(await _folder.PrepareAsync()) : null, nodes);
        string[] before = _folder.Files();

        Assert.Contains(step, await RefusalAsync(_folder.Request(Everywhere)));

        Assert.Equal(before, _folder.Files());
        await _folder.PrepareAsync([.. Everywhere, Insecure]);
        Assert.Equal(before, _folder.Files());
    }

    [Fact]
    public async Task A_restored_node_without_users_needs_those_of_its_files()
    {
        _folder.StoreTopology(stored: null, isRestored: true);
        string file = _folder.Beside("users.acl"), acl = $"cluster.resp.acl-file={Definition.Quote(file)}";
        File.WriteAllText(file, "user app on >p ~* +@all\n");
        Assert.Contains("without a password", await RefusalAsync(_folder.Request([.. Everywhere, acl])));

        File.AppendAllText(file, "user default off\n");
        await _folder.PrepareAsync([.. Everywhere, acl]);
        await _folder.PrepareAsync([.. Everywhere, Password]);
    }

    [Fact]
    public async Task A_stored_password_is_enough()
    {
        _folder.StoreTopology(Founded(await _folder.PrepareAsync(Password)), nodes: 3);
        Assert.Equal("0.0.0.0", (await _folder.PrepareAsync(Everywhere)).Settings.Resp.Host);
    }

    [Fact]
    public async Task A_password_that_the_stored_user_overrides_is_not()
    {
        _folder.StoreTopology(Founded(await _folder.PrepareAsync()), nodes: 3);
        Assert.Contains("CONFIG SET requirepass", await RefusalAsync(_folder.Request([.. Everywhere, Password])));
    }
}
