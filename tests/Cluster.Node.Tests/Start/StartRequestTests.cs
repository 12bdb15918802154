using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Actors.Membership;
using Cluster.Actors.Topology;
using Cluster.Node.CommandLine;
using Cluster.Node.Configuration;
using Cluster.Node.Start;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Shared;
using Cluster.Server.Resources;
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
    private static readonly string[] FreePorts = ["akka.remote.dot-netty.tcp.port=0", "cluster.resp.port=0", "cluster.http.port=0"];

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Without_options_the_node_has_the_set_and_stays_on_loopback()
    {
        var settings = (await PrepareAsync(listen: null)).Settings;
        Assert.Equal(("127.0.0.1", false), (settings.Resp.Host, settings.Tls.AreGiven));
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
            (first.Settings.Secret.Hashes.Single(), "localhost-0", first.Settings.Tls),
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

    [Fact]
    public async Task The_folder_keep_gets_the_key_of_the_authority_apart_from_the_file_for_clients()
    {
        await PrepareAsync("127.0.0.1");
        var folder = new StartFolder(_folder.Path);
        Assert.DoesNotContain("KEY", File.ReadAllText(folder.Keep.AuthorityFile));
        Assert.Equal(File.ReadAllText(folder.AuthorityKeyFile).Trim(), OwnAuthority.Read(folder.Keep.Folder).Key);
    }

    [Theory]
    [InlineData("cluster.resp.port")]
    [InlineData("cluster.http.port")]
    [InlineData("cluster.sentinel.port")]
    public async Task A_port_that_is_taken_is_refused_before_anything_is_stored(string key)
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        Assert.StartsWith($"{key}: cannot listen", await RefusalAsync("127.0.0.1", $"{key}={((IPEndPoint)taken.LocalEndpoint).Port}"));
        Assert.Empty(Directory.GetDirectories(_folder.Path));
    }

    [Theory, Trait("Platform", "Linux")]
    [InlineData("constrained", "permit the names cluster.internal")]
    [InlineData("future", "must be valid now")]
    [InlineData("keyless", "without its key")]
    public async Task An_authority_that_cannot_work_is_refused_before_anything_is_stored(string fault, string cause)
    {
        using var key = ECDsa.Create();
        var request = new CertificateRequest("CN=corp", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        byte[] onlyOneDomain = [0x30, 0x12, 0xA0, 0x10, 0x30, 0x0E, 0x82, 0x0C, .. "corp.example"u8];
        if (fault == "constrained") request.CertificateExtensions.Add(new X509Extension("2.5.29.30", onlyOneDomain, critical: true));
        var now = DateTimeOffset.UtcNow;
        using var root = request.CreateSelfSigned(now.AddDays(fault == "future" ? 3 : -3), now.AddYears(1));
        string file = Path.Combine(_folder.Path, "corp.pem");
        File.WriteAllText(file, $"{root.ExportCertificatePem()}\n{(fault == "keyless" ? "" : key.ExportPkcs8PrivateKeyPem())}");

        var start = new StartRequest([], FreePorts, _folder.Path, "127.0.0.1", null, file);

        Assert.Contains(cause, (await Assert.ThrowsAsync<NodeRefusedException>(start.PrepareAsync)).Message);
        Assert.Empty(Directory.GetDirectories(_folder.Path));
    }

    [Fact]
    public async Task A_node_that_is_not_in_its_cluster_yet_takes_the_name_of_a_corrected_line()
    {
        var identity = new Dictionary<string, string> { [StartFolder.NameKey] = "db2", ["cluster.bootstrap-expect"] = "0" };
        var folder = new StartFolder(_folder.Path);
        folder.WriteFirst([]);
        folder.WriteMember("a-secret-from-a-token", NodeAuthority.Create(DateTimeOffset.UtcNow),
            identity.Append(new("akka.cluster.seed-nodes", "[\"akka.ssl.tcp://cluster@127.0.0.1:1\"]")), hasJoined: true);
        Assert.Equal("db3", (await PrepareAsync("127.0.0.1", $"{StartFolder.NameKey}=db3")).Settings.NodeName);
        Assert.DoesNotContain("db2", File.ReadAllText(folder.In("member.conf")));
    }

    [Fact]
    public void The_key_of_another_cluster_in_a_folder_keep_is_not_replaced()
    {
        var (keep, now) = (new KeepFolder(_folder.Path), DateTimeOffset.UtcNow);
        var kept = NodeAuthority.Create(now);
        keep.Write(kept);
        keep.RefuseOther(kept.Beside(NodeAuthority.Create(now)));
        Assert.Throws<NodeRefusedException>(() => keep.RefuseOther(NodeAuthority.Create(now)));
    }

    [Fact]
    public void A_common_root_or_a_missing_certificate_does_not_make_a_key_in_keep_that_of_this_cluster()
    {
        var (keep, now) = (new KeepFolder(_folder.Path), DateTimeOffset.UtcNow);
        var (root, kept, other) = (NodeAuthority.Create(now), NodeAuthority.Create(now), NodeAuthority.Create(now));
        keep.Write(new(kept.Certificates + root.Certificates, kept.Key));
        Assert.Throws<NodeRefusedException>(() => keep.RefuseOther(new(other.Certificates + root.Certificates, other.Key)));
        File.Delete(keep.AuthorityFile);
        Assert.Throws<NodeRefusedException>(() => keep.RefuseOther(other));
        keep.RefuseOther(kept);
    }

    [Fact]
    public async Task A_founder_takes_the_authority_that_lies_in_keep_and_sets_it_aside_for_a_given_one()
    {
        var (folder, now) = (new StartFolder(_folder.Path), DateTimeOffset.UtcNow);
        var (kept, given) = (NodeAuthority.Create(now), NodeAuthority.Create(now));
        folder.Keep.Write(kept);
        await PrepareAsync("127.0.0.1");
        Assert.Equal(kept.Certificates, File.ReadAllText(folder.AuthorityFile));
        Assert.Equal(kept.Key!.Trim(), OwnAuthority.Read(folder.Keep.Folder).Key);

        string file = Path.Combine(_folder.Path, "corp.pem");
        File.WriteAllText(file, given.Certificates + given.Key);
        await new StartRequest([], FreePorts, _folder.Path, "127.0.0.1", null, file).PrepareAsync();
        Assert.Equal(given.Fingerprints, OwnAuthority.Read(folder.Keep.Folder).Fingerprints);
        string earlier = Assert.Single(Directory.GetFiles(folder.Keep.Folder, "earlier-*"));
        Assert.Equal(kept.Key.Trim(), OwnAuthority.Read(earlier).Key);
    }

    private static SharedConfig Founded(LoadedSettings loaded) =>
        SharedDocument.Founding(
            StoredSettings.Of(loaded), FirstUsers.Of(loaded.Settings.Get(RespSection.FirstUsers), new AccessControl([])));

    private void StoreTopology(SharedConfig? stored)
    {
        var node = new NodeEntry(Guid.NewGuid(), "a", "", "", "", "");
        var topology = TopologyContent.Initial(Guid.NewGuid(), 1, 1, [node]);
        var state = BootstrapState.Empty with { Committed = topology with { SharedConfig = stored } };
        new BootstrapFile(CurrentPlatform.Files, _folder.Path).Save(state);
    }

    private async Task<LoadedSettings> PrepareAsync(string? listen, params string[] more) =>
        (await new StartRequest([], [.. FreePorts, .. more], _folder.Path, listen, null, null).PrepareAsync()).Settings;

    private async Task<string> RefusalAsync(string? listen, params string[] more) =>
        (await Assert.ThrowsAsync<NodeRefusedException>(() => PrepareAsync(listen, more))).Message;
}
