using Cluster.Node.Tests.Launching;
using Cluster.Scenarios.Harness;
using Cluster.Server.Resources;
using Cluster.Server.Start;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Keys;

/// <summary>Two nodes, of which the first has every vote of the meta shard. The life run has three, under clients.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class RotateVerbTests : IDisposable
{
    private static readonly string[] Listen = ["start", "--listen", "127.0.0.1"];

    private readonly StartedNode _first = new("first", Listen), _second = new("second", Listen);
    private readonly Folder _laptop = new();

    private KeepFolder Keep => new(In("keep"));

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
        _laptop.Dispose();
    }

    [Fact]
    public async Task The_old_secret_ends_with_its_connections_and_tokens_and_no_secret_reaches_a_log_or_the_archive()
    {
        await FoundAsync("--archive", In("archive"));
        await _first.VerbAsync("config", "set", "archive.recipients", "[]", "archive.compress", "off");
        await _first.StopAsync();
        await _first.StartAsync(("CLUSTER_CRASH_POINT", "secret.written"));
        await JoinAsync();
        var (old, token) = (Read(_first, "secret"), await _first.VerbAsync("token"));
        using var before = await (await _second.DialAsync(Keep.AuthorityFile)).SignInAsync("(secret)", old);

        // The node that has made the new secret dies. If the other has it by then, the rotation goes on by itself.
        Assert.NotEqual(0, (await _first.TryVerbAsync("rotate", "secret", "--timeout", "1s")).Code);
        await _first.CrashesAsync();
        await _first.StartAsync();
        await LinkedAsync();
        await _second.VerbAsync("rotate", "secret");

        string secret = Read(_first, "secret");
        Assert.Equal((secret, 64), (Read(_second, "secret"), secret.Length));
        await Assert.ThrowsAnyAsync<IOException>(() => before.CallAsync("PING"));
        using var after = await _first.DialAsync(Keep.AuthorityFile);
        Assert.StartsWith("WRONGPASS", (await after.CallAsync("AUTH", "(secret)", old)).Text);
        using var third = new StartedNode("third", Listen);
        await third.RefusesAsync("not made with this cluster's present secret", "--join", token);

        await _first.VerbAsync("rotate", "authority", "--keep", Keep.Folder);
        File.WriteAllText(In("store.conf"), "cluster.archive { access-key = the-access-key, secret-key = the-secret-key }");
        await _first.VerbAsync("rotate", "credentials", "--config", In("store.conf"));
        await _first.VerbAsync("diagnose", In("diagnosis.json"));
        await Poll.UntilAsync("the rotations are archived", () => Archived().Any(text => text.Contains("credentials\":{\"id\"")));
        string[] keyLines = [.. Read(_first, "authority.key").Split('\n').Where(line => line.Length == 64)];
        string[] secrets = [old, secret, "the-access-key", "the-secret-key", .. keyLines];
        string[] texts = [_first.Log, _second.Log, File.ReadAllText(In("diagnosis.json")), .. Archived()];
        Assert.DoesNotContain(secrets, one => texts.Any(text => text.Contains(one, StringComparison.Ordinal)));

        // The nodes still run. An upload lies in .tmp only until it gets its name.
        IEnumerable<string> Archived() => Directory.GetFiles(In("archive"), "*", SearchOption.AllDirectories)
            .Where(file => Path.GetFileName(Path.GetDirectoryName(file)) != ".tmp").Select(File.ReadAllText);
    }

    [Fact]
    public async Task A_rotation_waits_for_an_absent_node_until_that_is_forgotten_and_its_folder_is_then_good_for_nothing()
    {
        await FoundAsync("-D", "cluster.replicas=1");
        await JoinAsync();
        await _first.VerbAsync("drain", "second", "--lose-copies");
        await _second.StopAsync();

        Assert.Equal(1, (await _first.TryVerbAsync("rotate", "secret", "--timeout", "1s")).Code);
        Assert.Contains("second: it does not answer", _first.VerbErrors);
        await Poll.UntilAsync("second is forgotten", async () =>
            await _first.TryVerbAsync("forget", "second") is (not 0, var why) ? why : null);
        Assert.Contains("the cluster's secret", _first.VerbErrors);
        await Poll.UntilAsync("the rotation ends without a verb", () => !Read(_first, "secret").Contains(Read(_second, "secret")));
        await AdviceAsync(advice =>
            advice.Contains("`cluster rotate secret` and `cluster rotate authority`") && !advice.Contains("not finished"));
        _second.Launch();
        await _second.LogsAsync("needs an empty folder and a new token");

        Assert.Contains("Run `cluster rotate authority`, where", await _first.VerbAsync("rotate", "secret"));
        await _first.VerbRefusesAsync("the first step is not complete", "rotate", "authority", "--finish", "--keep", Keep.Folder);
        await _first.VerbAsync("rotate", "authority", "--keep", Keep.Folder);
        (await _second.DialAsync(Keep.AuthorityFile)).Dispose();
        Assert.DoesNotContain("advice", await _first.VerbAsync("rotate", "authority", "--finish", "--keep", Keep.Folder));
        (await _first.DialAsync(Keep.AuthorityFile)).Dispose();
        await Assert.ThrowsAsync<IOException>(() => _second.DialAsync(Keep.AuthorityFile));
        Assert.Equal(Read(_first, "authority.key"), File.ReadAllText(Keep.AuthorityKeyFile).Trim());
        Assert.Single((await _first.StatusAsync(_ => true)).Nodes);
    }

    [Fact]
    public async Task A_kill_between_the_two_files_of_an_own_authority_is_mended_and_the_first_line_still_starts_the_node()
    {
        var (old, next) = (NodeAuthority.Create(DateTimeOffset.UtcNow), NodeAuthority.Create(DateTimeOffset.UtcNow));
        File.WriteAllText(In("old.pem"), old.Certificates + old.Key);
        File.WriteAllText(In("next.pem"), next.Certificates + next.Key);
        await FoundAsync("--authority", In("old.pem"));
        string[] rotate = ["rotate", "authority", "--keep", Keep.Folder, "--timeout", "1s"];
        await _first.VerbRefusesAsync("has that authority already", [.. rotate, "--authority", In("old.pem")]);
        await _first.StopAsync();

        await _first.StartAsync(("CLUSTER_CRASH_POINT", "authority.key.durable"));
        await _first.TryVerbAsync([.. rotate, "--authority", In("next.pem")]);
        await _first.CrashesAsync();
        await _first.StartAsync(("CLUSTER_CRASH_POINT", "rotation.end"));
        await _first.VerbAsync([.. rotate[..^2], "--authority", In("next.pem")]);
        await _first.TryVerbAsync([.. rotate, "--finish"]);
        await _first.CrashesAsync();
        await _first.StartAsync();

        await AdviceAsync(advice => advice.Contains("`cluster keep`"));
        Assert.Contains("--authority has no effect", _first.Log);
        await _first.VerbAsync("keep", "--keep", Keep.Folder);
        await AdviceAsync(advice => !advice.Contains("`cluster keep`"));
        Assert.Equal(next.Fingerprints, OwnAuthority.Read(Keep.Folder).Fingerprints);
        (await _first.DialAsync(In("next.pem"))).Dispose();
    }

    [Fact]
    public async Task A_node_that_comes_with_the_files_of_a_finished_rotation_drops_the_old_keys_and_keeps_the_operators()
    {
        await FoundAsync();
        var (secret, old) = (Read(_first, "secret"), OwnAuthority.Read(Keep.Folder));
        await _first.VerbAsync("rotate", "secret");
        await _first.VerbAsync("rotate", "authority", "--keep", Keep.Folder);
        await _first.VerbAsync("rotate", "authority", "--finish", "--keep", Keep.Folder);
        await JoinAsync();
        await _second.StopAsync();

        // This is what a token buys in the stage use.
        var both = OwnAuthority.Read(Keep.Folder).Beside(old);
        File.AppendAllText(PathOf(_second, "secret"), secret);
        File.WriteAllText(PathOf(_second, "authority.pem"), both.Certificates);
        File.WriteAllText(PathOf(_second, "authority.key"), both.Key);
        await _second.StartAsync();

        await _second.LogsAsync("rotation of the secret");
        Assert.All(["secret", "authority.pem", "authority.key"], file => Assert.Equal(Read(_first, file), Read(_second, file)));
        using var client = await _second.DialAsync(Keep.AuthorityFile);
        Assert.StartsWith("WRONGPASS", (await client.CallAsync("AUTH", "(secret)", secret)).Text);

        await _second.StopAsync();
        File.AppendAllText(PathOf(_second, "secret"), "a-secret-that-the-operator-made");
        await _second.StartAsync();
        await _second.LogsAsync("rotation of the secret");
        Assert.EndsWith("the-operator-made", Read(_second, "secret"));
    }

    [Fact]
    public async Task Credentials_that_a_forgotten_node_has_never_end_the_reminder_and_the_advice_works_as_printed()
    {
        foreach (string key in (string[])["one", "two", "three"])
            File.WriteAllText(In(key), $"cluster.archive {{ access-key = shop, secret-key = {key} }}");
        await FoundAsync("-D", "cluster.replicas=1", "--config", In("one"));
        await JoinAsync();
        await _first.VerbAsync("drain", "second", "--lose-copies");
        await _second.StopAsync();
        Assert.Equal(1, (await _first.TryVerbAsync("rotate", "credentials", "--config", In("two"), "--timeout", "1s")).Code);
        await AdviceAsync(advice => advice.Contains("`cluster rotate credentials` says what it waits for"));
        Assert.Equal(1, (await _first.TryVerbAsync("rotate", "credentials", "--timeout", "1s")).Code);
        Assert.Contains("second: it does not answer", _first.VerbErrors);
        await Poll.UntilAsync("second is forgotten", async () =>
            await _first.TryVerbAsync("forget", "second") is (not 0, var why) ? why : null);
        await AdviceAsync(advice => advice.Contains("`cluster rotate credentials --config FILE`"));

        await _first.VerbRefusesAsync("these very credentials", "rotate", "credentials", "--config", In("one"));
        await _first.VerbRefusesAsync("these very credentials", "rotate", "credentials", "--config", In("two"));
        string done = await _first.VerbAsync("rotate", "credentials", "--config", In("three"));

        Assert.Contains("Now revoke the old ones", done);
        Assert.DoesNotContain("the archive's credentials", done);
        Assert.DoesNotContain("Now revoke", await _first.VerbAsync("rotate", "credentials", "--config", In("three")));
    }

    [Fact, Trait("Needs", "minio")]
    public async Task New_credentials_reach_the_running_archiver_and_a_later_node_and_hold_until_the_environments_take_over()
    {
        using var server = new S3Server();
        using var store = new S3Proxy(server.Endpoint) { AccessKeys = ["old", "new"] };
        foreach (string key in (string[])["old", "new", "wrong"])
            File.WriteAllText(In(key), $"cluster.archive {{ access-key = {key}, secret-key = {S3Server.Key} }}");
        string url = $"s3://{S3Server.Bucket}/shop?region=us-east-1&endpoint={store.Endpoint.ToString().TrimEnd('/')}";
        (string, string)[] role =
            [("AWS_ACCESS_KEY_ID", "role"), ("AWS_SECRET_ACCESS_KEY", S3Server.Key), ("AWS_EC2_METADATA_DISABLED", "true")];
        await FoundAsync("--archive", url, "--config", In("old"));

        await _first.VerbRefusesAsync("nothing was changed", "rotate", "credentials", "--config", In("wrong"));
        await _first.VerbRefusesAsync("use these credentials already", "rotate", "credentials", "--config", In("old"));
        await _first.LogsAsync("archiving to");
        store.Fault = static (method, _) => method == "DELETE" ? S3Fault.Denied : S3Fault.None;
        await _first.VerbRefusesAsync("it denies deletes", "rotate", "credentials", "--config", In("new"));
        Assert.Contains("denies deletes", await _first.VerbAsync("rotate", "credentials", "--config", In("new"), "--allow-fewer-rights"));
        await _first.LogsAsync("lacks a protection: it denies deletes");
        await AdviceAsync(advice => advice.Contains("the archive's store denies deletes"));
        store.Fault = static (_, _) => S3Fault.None;
        Assert.Contains("did so before this command", await _first.VerbAsync("rotate", "credentials", "--config", In("new")));
        store.AccessKeys = ["new"];
        await UploadsAsync();
        await _first.StopAsync();
        await _first.StartAsync(role);
        await UploadsAsync();
        _second.More = ["--join", await _first.VerbAsync("token"), "--config", In("old")];
        await _second.StartAsync(role);
        await _second.LogsAsync("rotation of the credentials");
        await AdviceAsync(advice => !advice.Contains("differs") && !advice.Contains("denies deletes"));

        await _first.VerbRefusesAsync("either --config FILE or --from-environment", "rotate", "credentials");
        await _first.VerbRefusesAsync("nothing was changed", "rotate", "credentials", "--from-environment");
        store.AccessKeys = ["new", "role"];
        await _first.VerbAsync("rotate", "credentials", "--from-environment");
        Assert.Contains("did so before this command", await _first.VerbAsync("rotate", "credentials", "--from-environment"));
        store.AccessKeys = ["role"];
        await UploadsAsync();
        await _first.StopAsync();
        await _first.StartAsync(role);
        await LinkedAsync();
        await UploadsAsync();

        async Task UploadsAsync()
        {
            string key = $"key-{Guid.NewGuid()}";
            using var client = await (await _first.DialAsync(Keep.AuthorityFile)).SignInAsync("(secret)", Read(_first, "secret"));
            Assert.True((await client.CallAsync("SET", key, "value")).IsOk);
            string[] find = ["archive", "find", "--from", url, "--identity", Keep.ArchiveKeyFile, "--key", key];
            await Poll.UntilAsync("the write is archived", async () =>
            {
                using var verb = NodeProcess.Start(find, [.. role, ("AWS_ACCESS_KEY_ID", store.AccessKeys!.First())]);
                string found = await verb.RestAsync();
                return found.Contains("to restore the state before", StringComparison.Ordinal) ? null : found + verb.ErrorText;
            }, Poll.ByProcess);
        }
    }

    [Fact, Trait("Needs", "minio")]
    public async Task The_keys_of_a_profile_count_as_new_only_once_they_differ_from_those_in_use()
    {
        using var server = new S3Server();
        using var store = new S3Proxy(server.Endpoint) { AccessKeys = ["old", "new"] };
        File.WriteAllText(In("old"), $"cluster.archive {{ access-key = old, secret-key = {S3Server.Key} }}");
        WriteProfile("old");
        string url = $"s3://{S3Server.Bucket}/shop?region=us-east-1&endpoint={store.Endpoint.ToString().TrimEnd('/')}";
        _first.More = ["--archive", url, "--config", In("old")];
        await _first.StartAsync(
            ("AWS_SHARED_CREDENTIALS_FILE", In("profiles")), ("AWS_PROFILE", "backup"), ("AWS_EC2_METADATA_DISABLED", "true"),
            ("AWS_ACCESS_KEY_ID", ""), ("AWS_SECRET_ACCESS_KEY", ""));
        string[] rotate = ["rotate", "credentials", "--from-environment"];

        Assert.Contains("did so before this command", await _first.VerbAsync(rotate));

        WriteProfile("new");
        Assert.Contains("Now revoke the old ones", await _first.VerbAsync(rotate));
        store.AccessKeys = ["new"];
        var uploaded = store.NextTailAsync();
        await _first.VerbAsync("config", "set", "maxmemory", "1GiB");
        await Poll.UntilAsync("a tail is uploaded with the new key", () => uploaded.IsCompleted);

        void WriteProfile(string key) =>
            File.WriteAllText(In("profiles"), $"[backup]\naws_access_key_id = {key}\naws_secret_access_key = {S3Server.Key}\n");
    }

    private static string PathOf(StartedNode node, string file) => new StartFolder(node.Data).In(file);

    private static string Read(StartedNode node, string file) => File.ReadAllText(PathOf(node, file)).Trim();

    private string In(string name) => Path.Combine(_laptop.Path, name);

    private async Task FoundAsync(params string[] options)
    {
        _first.More = options;
        await _first.StartAsync();
        Directory.Move(Path.Combine(_first.Data, "keep"), Keep.Folder);
    }

    private async Task JoinAsync(params string[] options)
    {
        _second.More = ["--join", await _first.VerbAsync("token"), .. options];
        await _second.StartAsync();
    }

    private Task LinkedAsync() => _second.StatusAsync(status => status.Shards is [{ InService: 2 }]);

    private Task AdviceAsync(Func<string, bool> holds) => _first.StatusAsync(status => holds(string.Join('\n', status.Advice ?? [])));
}
