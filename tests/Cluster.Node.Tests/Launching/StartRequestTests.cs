using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Start;
using Cluster.Server.Users;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Launching;

/// <summary>What `cluster start` makes of a folder before the node runs.</summary>
public sealed class StartRequestTests : IDisposable
{
    private readonly RequestedFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Without_options_the_node_stays_on_loopback_and_gets_no_files()
    {
        var settings = (await PrepareAsync(listen: null)).Settings;
        Assert.Equal(("127.0.0.1", false), (settings.Resp.Host, settings.Tls.AreGiven));
        Assert.Empty(_folder.Files());
    }

    [Fact]
    public async Task An_empty_folder_on_loopback_founds_no_cluster_beside_the_archive_of_an_earlier_one() =>
        Assert.Contains("use `cluster archive restore`", await RefusalAsync(listen: null, _folder.ArchiveOfAnother()));

    [Fact]
    public async Task With_seed_nodes_it_then_only_joins()
    {
        string[] founder = [RequestedFolder.Seeds, "cluster.bootstrap-expect=3"];
        Assert.Equal(3, (await PrepareAsync(listen: null, founder)).Settings.BootstrapExpect);

        var start = await _folder.Request([.. founder, _folder.ArchiveOfAnother()]).PrepareAsync();

        Assert.Equal(0, start.Settings.Settings.BootstrapExpect);
        Assert.Contains("use `cluster archive restore`", Assert.Single(start.Notes));
    }

    [Fact]
    public async Task A_restored_node_leaves_the_archive_of_another_cluster_alone()
    {
        _folder.StoreTopology(RequestedFolder.Founded(await PrepareAsync(listen: null)), isRestored: true);
        string archive = _folder.ArchiveOfAnother(), file = _folder.Beside("cluster.conf");
        File.WriteAllText(file, archive);
        Assert.Contains("cluster.archive.replaces", await RefusalAsync(listen: null, archive));

        var start = await (_folder.Request() with { Files = [file] }).PrepareAsync();

        Assert.False(start.BringsArchive);
        Assert.Contains("cluster.archive.replaces", Assert.Single(start.Notes));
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
        var files = Directory.GetFiles(_folder.Data, "*", SearchOption.AllDirectories);
        Assert.Single(files, file => File.ReadAllText(file).Contains("AGE-SECRET-KEY", StringComparison.Ordinal));
        if (!OperatingSystem.IsWindows())
            foreach (string file in files) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public async Task The_written_file_alone_runs_the_node_and_a_later_start_needs_no_listen()
    {
        var first = await PrepareAsync("localhost");
        _folder.StoreTopology(RequestedFolder.Founded(first));
        var plain = SettingsLoader.Load([new StartFolder(_folder.Data).NodeFile], [], dataDir: null).Settings;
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

    [Theory, InlineData(1), InlineData(3)]
    public async Task A_cluster_that_stores_no_settings_starts_with_its_own_files_and_gets_no_others(int nodes)
    {
        _folder.StoreTopology(stored: null, nodes);
        string[] before = _folder.Files();

        var start = await _folder.Request("cluster.secret=0123456789abcdef", "cluster.resp.password=p", _folder.ArchiveOfAnother())
            .PrepareAsync();

        Assert.True(start is { Notes: [], BringsArchive: false, Settings.Settings.Archive: not null });
        RequestedFolder.AssertSecret("0123456789abcdef", start.Settings);
        Assert.Equal(before, _folder.Files());
    }

    [Fact]
    public async Task A_cluster_without_a_password_is_not_opened_to_the_network()
    {
        _folder.StoreTopology(RequestedFolder.Founded(await PrepareAsync(listen: null)));
        Assert.Contains("needs no password", await RefusalAsync("127.0.0.1"));
    }

    [Theory]
    [InlineData("cluster.resp.password=late", "CONFIG SET requirepass")]
    [InlineData("cluster.archive.url=late", "cluster config set archive.url")]
    public async Task A_protection_that_a_later_start_could_not_give_is_refused(string definition, string remedy)
    {
        _folder.StoreTopology(RequestedFolder.Founded(await PrepareAsync(listen: null)));
        Assert.Contains(remedy, await RefusalAsync(listen: null, definition));
    }

    [Fact]
    public async Task One_node_is_not_founded_beside_the_data_of_several()
    {
        Directory.CreateDirectory(Path.Combine(_folder.Data, "node-1", "shard-0000"));
        Assert.Contains("--nodes", await RefusalAsync(listen: null));
    }

    [Fact]
    public async Task The_folder_keep_gets_the_key_of_the_authority_apart_from_the_file_for_clients()
    {
        await PrepareAsync("127.0.0.1");
        var folder = new StartFolder(_folder.Data);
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
        Assert.Empty(Directory.GetDirectories(_folder.Data));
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
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        byte[] onlyOneDomain = [0x30, 0x12, 0xA0, 0x10, 0x30, 0x0E, 0x82, 0x0C, .. "corp.example"u8];
        if (fault == "constrained") request.CertificateExtensions.Add(new X509Extension("2.5.29.30", onlyOneDomain, critical: true));
        var now = DateTimeOffset.UtcNow;
        using var root = request.CreateSelfSigned(now.AddDays(fault == "future" ? 3 : -3), now.AddYears(1));
        string file = Path.Combine(_folder.Data, "corp.pem");
        File.WriteAllText(file, $"{root.ExportCertificatePem()}\n{(fault == "keyless" ? "" : key.ExportPkcs8PrivateKeyPem())}");

        var start = _folder.Request() with { Listen = "127.0.0.1", Authority = file };

        Assert.Contains(cause, await RequestedFolder.RefusalAsync(start));
        Assert.Empty(Directory.GetDirectories(_folder.Data));
    }

    [Fact]
    public async Task An_authority_that_strict_clients_refuse_founds_no_cluster_and_still_serves_a_restored_one()
    {
        string file = _folder.Beside("corp.pem");
        File.WriteAllText(file, FlawedAuthority.With(FlawedAuthority.NotCritical));
        var start = _folder.Request("cluster.resp.password=secret") with { Listen = "127.0.0.1", Authority = file };
        var byHand = _folder.Request(
            $"cluster.tls.authority={Definition.Quote(file)}", $"cluster.tls.authority-key={Definition.Quote(file)}");

        Assert.Contains("not marked critical", await RequestedFolder.RefusalAsync(start));
        Assert.Contains("not marked critical", await RequestedFolder.RefusalAsync(byHand));
        Assert.Empty(Directory.GetDirectories(_folder.Data));

        _folder.StoreTopology(stored: null, isRestored: true);
        Assert.True((await start.PrepareAsync()).Folder.IsMember);
    }

    [Fact]
    public async Task A_node_that_is_not_in_its_cluster_yet_takes_the_name_of_a_corrected_line()
    {
        var identity = new Dictionary<string, string> { [StartFolder.NameKey] = "db2", ["cluster.bootstrap-expect"] = "0" };
        var folder = new StartFolder(_folder.Data);
        folder.WriteFirst([]);
        folder.WriteMember("a-secret-from-a-token", NodeAuthority.Create(DateTimeOffset.UtcNow),
            identity.Append(new("akka.cluster.seed-nodes", "[\"akka.ssl.tcp://cluster@127.0.0.1:1\"]")), hasJoined: true);
        Assert.Equal("db3", (await PrepareAsync("127.0.0.1", $"{StartFolder.NameKey}=db3")).Settings.NodeName);
        Assert.DoesNotContain("db2", File.ReadAllText(folder.In("member.conf")));
    }

    [Fact]
    public void The_key_of_another_cluster_in_a_folder_keep_is_not_replaced()
    {
        var (keep, now) = (new KeepFolder(_folder.Data), DateTimeOffset.UtcNow);
        var kept = NodeAuthority.Create(now);
        keep.Write(kept);
        keep.RefuseOther(kept.Beside(NodeAuthority.Create(now)));
        Assert.Throws<NodeRefusedException>(() => keep.RefuseOther(NodeAuthority.Create(now)));
    }

    [Fact]
    public void A_common_root_or_a_missing_certificate_does_not_make_a_key_in_keep_that_of_this_cluster()
    {
        var (keep, now) = (new KeepFolder(_folder.Data), DateTimeOffset.UtcNow);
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
        var (folder, now) = (new StartFolder(_folder.Data), DateTimeOffset.UtcNow);
        var (kept, given) = (NodeAuthority.Create(now), NodeAuthority.Create(now));
        folder.Keep.Write(kept);
        await PrepareAsync("127.0.0.1");
        Assert.Equal(kept.Certificates, File.ReadAllText(folder.AuthorityFile));
        Assert.Equal(kept.Key!.Trim(), OwnAuthority.Read(folder.Keep.Folder).Key);

        string file = Path.Combine(_folder.Data, "corp.pem");
        File.WriteAllText(file, given.Certificates + given.Key);
        await (_folder.Request() with { Listen = "127.0.0.1", Authority = file }).PrepareAsync();
        Assert.Equal(given.Fingerprints, OwnAuthority.Read(folder.Keep.Folder).Fingerprints);
        string earlier = Assert.Single(Directory.GetFiles(folder.Keep.Folder, "earlier-*"));
        Assert.Equal(kept.Key.Trim(), OwnAuthority.Read(earlier).Key);
    }

    private async Task<LoadedSettings> PrepareAsync(string? listen, params string[] more) =>
        (await (_folder.Request(more) with { Listen = listen }).PrepareAsync()).Settings;

    private Task<string> RefusalAsync(string? listen, params string[] more) =>
        RequestedFolder.RefusalAsync(_folder.Request(more) with { Listen = listen });
}
