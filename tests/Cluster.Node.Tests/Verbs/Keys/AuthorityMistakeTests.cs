using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Node.Tests.Launching;
using Cluster.ObjectStores.Age;
using Cluster.Scenarios.Harness;
using Cluster.Server.Resources;
using Cluster.Server.Start;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Keys;

/// <summary>An operator with stale, foreign or flawed files must not lock the clients out.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class AuthorityMistakeTests : IDisposable
{
    private static readonly string[] Listen = ["start", "--listen", "127.0.0.1"];

    /// <summary>The path of its socket is too long for the system.</summary>
    private readonly StartedNode _first = new("first", Listen) { DataName = new string('d', 110) };

    private readonly Folder _laptop = new();

    private KeepFolder Keep => new(In("keep"));

    private string[] Rotate => ["rotate", "authority", "--keep", Keep.Folder];

    public void Dispose()
    {
        _first.Dispose();
        _laptop.Dispose();
    }

    [Fact]
    public async Task Finish_needs_the_new_authority_and_until_then_a_rotation_can_be_cancelled()
    {
        await FoundAsync();
        using var second = new StartedNode("second", Listen) { More = ["--join", await _first.VerbAsync("token")] };
        await second.StartAsync();
        var old = CopyOfKeep("old");
        new KeepFolder(In("foreign")).Write(NodeAuthority.Create(DateTimeOffset.UtcNow));
        await _first.VerbRefusesAsync("of another cluster", "rotate", "authority", "--keep", In("foreign"));
        await _first.VerbRefusesAsync("SHA-1", [.. Rotate, "--authority", Authority(FlawedAuthority.Sha1)]);
        await _first.VerbRefusesAsync("not marked critical", [.. Rotate, "--authority", Authority(FlawedAuthority.NotCritical)]);
        await _first.VerbRefusesAsync("no rotation of the authority has begun", [.. Rotate, "--cancel"]);

        // The first step times out, and the nodes go on without it.
        await second.StopAsync();
        Assert.Equal(1, (await _first.TryVerbAsync([.. Rotate, "--timeout", "1s"])).Code);
        await second.StartAsync();
        await _first.StatusAsync(status => status.Advice?.Any(line => line.Contains("still use the old authority")) == true);
        await _first.VerbRefusesAsync("lacks the new authority", [.. Rotate, "--finish"]);

        await _first.VerbAsync(Rotate);
        await _first.VerbAsync([.. Rotate, "--cancel"]);
        Assert.DoesNotContain("advice", await second.VerbAsync([.. Rotate, "--cancel"]));
        await _first.VerbRefusesAsync("the first step is not complete", [.. Rotate, "--finish"]);
        foreach (string file in (string[])[Keep.AuthorityFile, Start(_first).AuthorityFile, Start(second).AuthorityFile])
            Assert.Equal(File.ReadAllText(old.AuthorityFile), File.ReadAllText(file));
        (await second.DialAsync(old.AuthorityFile)).Dispose();

        string[] toOwn = [.. Rotate, "--authority", Authority(FlawedAuthority.None)];
        UseLaptop(trusting: In("missing.pem"));
        await _first.VerbRefusesAsync("CLUSTER_AUTHORITY cannot be read", toOwn);
        UseLaptop(trusting: old.AuthorityFile);
        await _first.VerbAsync(toOwn);
        await _first.VerbRefusesAsync("would lock itself out", [.. Rotate, "--finish"]);
        UseLaptop(trusting: Keep.AuthorityFile);
        await _first.VerbAsync([.. Rotate, "--finish"]);
        Assert.Contains("only the new authority", await _first.VerbAsync(toOwn));
        Assert.Contains("only the new authority", await _first.VerbAsync([.. Rotate, "--finish"]));
        await _first.VerbRefusesAsync("nothing to cancel", [.. Rotate, "--cancel"]);
        await _first.VerbAsync("rotate", "secret");
        await _first.VerbAsync("rotate", "secret");
        (await second.DialAsync(Keep.AuthorityFile)).Dispose();
        await Assert.ThrowsAsync<IOException>(() => second.DialAsync(old.AuthorityFile));
    }

    [Fact]
    public async Task A_node_whose_TLS_fails_starts_with_an_alarm_and_is_mended_through_its_socket()
    {
        await FoundAsync();
        await _first.StopAsync();
        string socket = Path.Combine(_first.Data, "node.sock");
        Assert.False(Path.Exists(socket));
        var broken = OwnAuthority.Read(Authority(FlawedAuthority.Sha1));
        new KeepFolder(Path.GetDirectoryName(Start(_first).AuthorityFile)!).Write(broken);
        Keep.Write(broken);
        File.Delete(Path.Combine(_first.Data, "node.pem"));
        await _first.StartAsync();
        // A kill leaves the socket's file behind.
        await _first.StartAsync();

        await Assert.ThrowsAsync<IOException>(() => _first.DialAsync(Keep.AuthorityFile));
        if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(socket));
        Assert.Matches("nobody can connect with its certificate.*SHA-1", (await _first.TryVerbAsync("status")).Output);
        Assert.Contains("first", await _first.VerbAsync("placement"));
        Assert.Contains("first", await _first.VerbAsync("placement", "--at", $"127.0.0.1:{_first.HttpPort}"));
        await _first.VerbRefusesAsync("a TLS handshake fails", "config", "set", "http.require-tls", "on");
        _first.Password = "wrong";
        await _first.VerbRefusesAsync("needs a valid", "token");
        await _first.VerbRefusesAsync("WRONGPASS", "placement");
        _first.Password = "";

        // Another user's socket gets no credentials, so the verb meets the broken TLS.
        Tool.Run("chown", [], "65534", _first.Data);
        Assert.Equal(2, (await _first.TryVerbAsync("token")).Code);
        Tool.Run("chown", [], Environment.UserName, _first.Data);

        await _first.VerbAsync(Rotate);
        await _first.VerbAsync([.. Rotate, "--finish"]);
        (await _first.DialAsync(Keep.AuthorityFile)).Dispose();
        Assert.DoesNotContain("certificate", await _first.VerbAsync("status"));

        // The folder of a node in another network namespace, which has the same addresses there as a plain node has here.
        using var plain = new StartedNode("plain", "start");
        await plain.StartAsync();
        string access = Start(_first).In("access.json");
        string elsewhere = File.ReadAllText(access).Replace($":{_first.Port}", $":{plain.Port}").Replace($":{_first.HttpPort}", ":1");
        File.WriteAllText(access, Regex.Replace(elsewhere, @"net:\[\d+\]", "net:[1]"));
        Assert.Contains("plain", await _first.VerbAsync("nodes", "--at", $"127.0.0.1:{plain.Port}"));
    }

    [Fact]
    public async Task A_store_that_the_cluster_has_left_fails_the_check_of_keep()
    {
        await FoundAsync("--archive", In("archive"));
        await ArchivedMomentAsync();
        await _first.VerbAsync("config", "set", "archive.url", In("next"), "--restart");
        await _first.StatusAsync(status => status.Backup?.RestorableTo is not null);

        await FailsCheckAsync(Keep, "archive: FAILED: .* ends at .* but the cluster's backup reaches", "--from", In("archive"));
        Assert.Contains("archive: ok", await _first.VerbAsync("keep", "check", "--keep", Keep.Folder, "--from", In("next")));
    }

    [Fact]
    public async Task A_copy_of_keep_from_before_a_rotation_fails_its_check_and_serves_no_restored_cluster()
    {
        await FoundAsync("--archive", In("archive"));
        var old = CopyOfKeep("old");
        string before = await ArchivedMomentAsync();
        await _first.VerbAsync(Rotate);
        var halfway = CopyOfKeep("halfway");
        await FailsCheckAsync(old, "authority: FAILED: .* lacks a certificate or a key");
        await _first.VerbAsync([.. Rotate, "--finish"]);
        await ArchivedMomentAsync();

        Assert.Equal(5, Regex.Count(await _first.VerbAsync("keep", "--keep", Keep.Folder, "check"), ": ok: "));
        await FailsCheckAsync(old, "authority: FAILED: .* cannot connect");
        var damaged = CopyOfKeep("damaged");
        File.Delete(damaged.AuthorityKeyFile);
        File.WriteAllText(damaged.PasswordFileOf(KeepFolder.Scraper), "another");
        File.WriteAllText(damaged.ArchiveKeyFile, AgeIdentity.Generate().ToSecretText());
        await FailsCheckAsync(damaged, "(?s)refuses the password of prometheus.*lacks a certificate or a key.*for another key");
        await _first.StopAsync();
        await FailsCheckAsync(Keep, "archive: ok", "--from", In("archive"));
        await FailsCheckAsync(damaged, "archive: FAILED", "--from", In("archive"));

        using StartedNode latest = new("latest", Listen), earlier = new("earlier", Listen);
        string[] restore = ["archive", "restore", "--from", In("archive"), "--identity", old.ArchiveKeyFile];
        await latest.VerbAsync([.. restore, "--to", latest.Data]);
        await earlier.VerbAsync([.. restore, "--to", earlier.Data, "--time", before]);
        await latest.RefusesAsync("had retired this authority", "--authority", old.Folder);
        await earlier.RefusesAsync("--authority new", "--authority", old.Folder);
        var foreign = new KeepFolder(In("foreign"));
        foreign.Write(NodeAuthority.Create(DateTimeOffset.UtcNow));
        foreign.FirstSettings(needsArchiveKey: true);
        await latest.RefusesAsync("the keep of another cluster", "--authority", foreign.Folder);

        // A changed password alone makes no folder another's.
        File.WriteAllText(halfway.PasswordFileOf(KeepFolder.Administrator), "outdated");
        latest.More = ["--authority", halfway.Folder];
        await latest.StartAsync();
        (await latest.DialAsync(Keep.AuthorityFile)).Dispose();
        earlier.More = ["--authority", "new"];
        await earlier.StartAsync();
        (await earlier.DialAsync(Start(earlier).Keep.AuthorityFile)).Dispose();
    }

    [Fact]
    public async Task A_migration_on_the_machine_of_a_node_needs_no_authority_and_no_password()
    {
        await FoundAsync();
        using (var source = new SqliteConnection($"Data Source={In("events.db")};Pooling=false"))
        {
            source.Open();
            using var command = source.CreateCommand();
            command.CommandText = """
                CREATE TABLE journal
                  (ordering INTEGER PRIMARY KEY, deleted, persistence_id, sequence_number, created, tags, message, identifier, manifest);
                INSERT INTO journal VALUES (1, 0, 'cart', 1, 639000000000000000, '', x'00', 1, '');
                """;
            command.ExecuteNonQuery();
        }

        await _first.VerbAsync("journal", "migrate", "shop", "--sqlite", In("events.db"), "--snapshot-table", "none");
        Assert.Contains("cart", await _first.VerbAsync("journal", "ids", "shop"));
    }

    private static StartFolder Start(StartedNode node) => new(node.Data);

    private string In(string name) => Path.Combine(_laptop.Path, name);

    private string Authority(string flaw)
    {
        File.WriteAllText(In($"{flaw}.pem"), FlawedAuthority.With(flaw));
        return In($"{flaw}.pem");
    }

    private async Task FoundAsync(params string[] options)
    {
        _first.More = options;
        await _first.StartAsync();
        Directory.Move(Start(_first).Keep.Folder, Keep.Folder);
    }

    private KeepFolder CopyOfKeep(string name)
    {
        Directory.CreateDirectory(In(name));
        foreach (string file in Directory.GetFiles(Keep.Folder)) File.Copy(file, Path.Combine(In(name), Path.GetFileName(file)));
        return new(In(name));
    }

    /// <summary>The verbs then find no data folder.</summary>
    private void UseLaptop(string trusting) => _first.VerbVariables =
    [
        ("XDG_DATA_HOME", _laptop.Path), ("CLUSTER_HOSTS", $"127.0.0.1:1:1,127.0.0.1:{_first.Port}:{_first.HttpPort}"),
        ("CLUSTER_AUTHORITY", trusting),
        ("CLUSTER_USER", KeepFolder.Administrator), ("CLUSTER_PASSWORD", File.ReadAllText(Keep.PasswordFileOf(KeepFolder.Administrator))),
    ];

    /// <summary>Returns the present time, once it can be restored.</summary>
    private async Task<string> ArchivedMomentAsync()
    {
        string now = DateTime.UtcNow.ToString("yyyy-MM-ddTHH:mm:ss.ffffffZ", CultureInfo.InvariantCulture);
        string[] plan = ["archive", "restore", "--from", In("archive"), "--identity", Keep.ArchiveKeyFile, "--time", now, "--dry-run"];
        await Poll.UntilAsync($"{now} is archived", async () =>
            await _first.TryVerbAsync(plan) is (not 0, var why) ? why + _first.VerbErrors : null, Poll.ByProcess);
        return now;
    }

    private async Task FailsCheckAsync(KeepFolder copy, string finding, params string[] options)
    {
        var (code, output) = await _first.TryVerbAsync(
            ["keep", "check", "--keep", copy.Folder, "--at", $"tls://127.0.0.1:{_first.Port}", .. options]);
        Assert.True(code == 1 && Regex.IsMatch(output, finding), $"code {code}: {output}{_first.VerbErrors}");
    }
}
