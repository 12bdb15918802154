using Cluster.Server.Control.UserLines;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Start;
using Cluster.Server.Users;
using Cluster.TestSupport;
using Xunit;
using static Cluster.Node.Tests.Launching.RequestedFolder;

namespace Cluster.Node.Tests.Launching;

/// <summary>`cluster secrets`, and what a start makes of its folder.</summary>
[Trait("Platform", "Linux")]
public sealed class SecretsFolderTests : IDisposable
{
    private const string TlsSeeds = "akka.cluster.seed-nodes=[\"akka.ssl.tcp://cluster@127.0.0.1:1\"]";

    private readonly RequestedFolder _folder = new();

    private string Secrets => _folder.Beside("secrets");

    private string Keep => _folder.Beside("keep");

    private string Named => $"cluster.secrets-dir={Definition.Quote(Secrets)}";

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_nodes_get_no_password_and_no_private_key_of_the_archive_and_a_second_run_changes_nothing()
    {
        await MakeAsync();
        string[] files = [.. Directory.GetFiles(Secrets), .. Directory.GetFiles(Keep)], before = [.. files.Select(File.ReadAllText)];
        string ofNodes = string.Concat(Directory.GetFiles(Secrets).Select(File.ReadAllText));
        foreach (string name in (string[])["archive.key", "admin.password", "prometheus.password"])
            Assert.DoesNotContain(File.ReadAllText(Path.Combine(Keep, name)).Trim(), ofNodes);
        if (!OperatingSystem.IsWindows())
            foreach (string file in files) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));

        Assert.Contains("nothing was changed", await MakeAsync());
        Assert.Equal(before, files.Select(File.ReadAllText));
    }

    [Fact]
    public async Task A_folder_keep_is_used_again_only_as_the_authority()
    {
        await MakeAsync();
        string authority = File.ReadAllText(Path.Combine(Secrets, "authority.pem"));
        Directory.Delete(Secrets, recursive: true);
        Assert.Contains("is not empty", await MakeAsync(code: 2));
        await MakeAsync(code: 0, "--authority", Keep);
        Assert.Equal(authority, File.ReadAllText(Path.Combine(Secrets, "authority.pem")));
    }

    [Fact]
    public async Task The_shipped_files_give_three_safe_nodes_that_found_the_same_cluster()
    {
        await MakeAsync();
        List<string> founded = [];
        foreach (int number in (int[])[1, 2, 3])
        {
            string file = Repository.Path("hocon", "three-nodes", $"node-{number}.conf");
            var shipped = SettingsLoader.Peek([ConfigLayer.FromFile(file)]);
            Assert.Contains($"akka.ssl.tcp://cluster@127.0.0.1:{shipped.Port("akka.remote.dot-netty.tcp.port")}", Repository.Text(
                "hocon", "three-nodes", "cluster.conf"));
            var request = _folder.Request(Named, $"cluster.archive.url={Definition.Quote(_folder.Beside("backup"))}");
            var loaded = (await (request with { Files = [file], Data = _folder.Beside($"{number}") }).PrepareAsync()).Settings;

            Assert.Empty(loaded.Warnings);
            Assert.Equal(($"node-{number}", 3), (loaded.Settings.NodeName, loaded.Settings.BootstrapExpect));
            Assert.True(loaded.Settings is { RespTls: true, HttpRequireTls: true, Secret.AreNeeded: true, Authority.IssuesOwn: true });
            Assert.Single(loaded.Settings.Archive!.Recipients);
            Assert.DoesNotContain(FirstUsers.Of(loaded.Settings.Get(RespSection.FirstUsers), new AccessControl([])), user => user.IsOpen);
            founded.Add(Founded(loaded).Json);
        }

        Assert.Single(founded.Distinct());
    }

    [Fact]
    public async Task A_node_copies_the_folder_until_it_is_in_a_cluster_and_then_needs_it_no_more()
    {
        await MakeAsync();
        await _folder.PrepareAsync(Named);
        File.WriteAllText(Path.Combine(Secrets, "secret"), "a-corrected-secret-of-the-operator");
        var corrected = await _folder.PrepareAsync(Named);
        AssertSecret("a-corrected-secret-of-the-operator", corrected);

        File.WriteAllText(_folder.Start.SecretFile, "the-secret-of-a-later-rotation");
        var rejoining = await (_folder.Request(Named, TlsSeeds) with { Rejoins = true }).PrepareAsync();
        AssertSecret("the-secret-of-a-later-rotation", rejoining.Settings);
        _folder.StoreTopology(Founded(corrected), nodes: 3);
        AssertSecret("the-secret-of-a-later-rotation", await _folder.PrepareAsync(Named));
        Directory.Delete(Secrets, recursive: true);
        AssertSecret("the-secret-of-a-later-rotation", await _folder.PrepareAsync(Named));
    }

    [Fact]
    public async Task A_single_node_takes_the_folder_and_one_of_several_with_other_files_does_not()
    {
        await MakeAsync();
        var stored = Founded(await _folder.PrepareAsync("cluster.resp.password=p"));
        _folder.StoreTopology(stored, nodes: 3);
        Assert.Contains("has other nodes", await RefusalAsync(_folder.Request(Named)));
        Assert.False(_folder.Start.IsMember);

        _folder.StoreTopology(stored);
        AssertSecret(File.ReadAllText(Path.Combine(Secrets, "secret")).Trim(), await _folder.PrepareAsync(Named));
    }

    [Fact]
    public async Task A_restored_node_takes_the_kept_authority_and_no_key_that_a_rotation_may_have_ended()
    {
        await MakeAsync();
        var rotated = NodeAuthority.Create(DateTimeOffset.UtcNow);
        var current = new KeepFolder(_folder.Beside("current"));
        current.Write(rotated);
        _folder.StoreTopology(Founded(await _folder.PrepareAsync("cluster.resp.password=p")), isRestored: true);
        Assert.Contains("Add --authority", await RefusalAsync(_folder.Request(Named)));
        Assert.False(_folder.Start.IsMember);

        var request = _folder.Request(Named) with { Authority = current.Folder };
        await request.PrepareAsync();
        string secret = File.ReadAllText(_folder.Start.SecretFile);
        Assert.NotEqual(File.ReadAllText(Path.Combine(Secrets, "secret")), secret);
        Assert.Equal(rotated.Certificates, File.ReadAllText(_folder.Start.AuthorityFile));
        AssertSecret(secret.Trim(), (await request.PrepareAsync()).Settings);
        AssertSecret(secret.Trim(), await _folder.PrepareAsync(Named));
    }

    [Fact]
    public async Task A_missing_folder_a_second_secret_and_seed_nodes_without_either_are_refused_with_their_remedy()
    {
        Assert.Contains("run `cluster secrets` once", await RefusalAsync(_folder.Request(Named)));
        Assert.Contains("are both set", await RefusalAsync(_folder.Request(Named, "cluster.secret=0123456789abcdef")));
        Assert.Contains("are both set", await RefusalAsync(_folder.Request(Named) with { Authority = Keep }));
        string refusal = await RefusalAsync(_folder.Request(TlsSeeds) with { Listen = "127.0.0.1" });
        Assert.Contains("--join TOKEN", refusal);
        Assert.Contains("cluster.secrets-dir", refusal);
        Assert.Empty(_folder.Files());
    }

    [Fact]
    public async Task A_founder_with_the_folder_creates_no_cluster_beside_the_archive_of_an_earlier_one()
    {
        await MakeAsync();
        Assert.Contains("has the archive of cluster", await RefusalAsync(_folder.Request(Named, _folder.ArchiveOfAnother())));
    }

    private async Task<string> MakeAsync(int code = 0, params string[] more)
    {
        using var output = new StringWriter();
        Assert.Equal(code, await ClusterProgram.RunAsync(["secrets", "--to", Secrets, "--keep", Keep, .. more], output, output));
        return output.ToString();
    }
}
