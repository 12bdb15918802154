using System.Net.Http.Json;
using Cluster.Node.Tests.Launching;
using Cluster.Node.Verbs.Archive;
using Cluster.ObjectStores.Age;
using Cluster.Scenarios.Harness;
using Cluster.Server.Api.Archive;
using Cluster.Server.Control.Archiving;
using Cluster.Server.Start;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Archive;

/// <summary>The commands that change where and how a running cluster archives.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class ArchiveLifeTests : IDisposable
{
    private readonly Folder _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task A_new_URL_is_stored_only_if_every_node_can_archive_there_alone()
    {
        using var first = new StartedNode("first", "start");
        using var second = new StartedNode("second", ["start", .. StartedNode.Defining(first.Seed)]);
        await first.StartAsync();
        await second.StartAsync();
        var other = Guid.NewGuid();
        Directory.CreateDirectory(In($"taken/{other:N}/{0:x16}"));
        File.WriteAllText(In($"taken/{other:N}/{0:x16}/cluster-{1:x16}.info"), "");

        await first.VerbRefusesAsync("parent folder does not exist", "config", "set", "archive.url", In("typo/archive"), "--restart");
        await first.VerbRefusesAsync($"has the archive of cluster {other}", "config", "set", "archive.url", In("taken"));
        Assert.Contains($"{other}", await second.CallAsync("CONFIG", "SET", "cluster.archive.url", In("taken")));
        await first.VerbRefusesAsync("is a relative folder", "config", "set", "archive.url", "archive");
        Assert.Equal("", await first.VerbAsync("config", "get", "archive.url"));
        await first.VerbRefusesAsync("is a relative folder", "archive", "move", "--to", "archive");

        var absent = await OfflineAsync(["archive", "remove", "--from", In("taken"), "--cluster", $"{Guid.NewGuid()}"]);
        Assert.True(absent.Code == 2 && absent.Errors.Contains($"only of {other}"), absent.Errors);
        foreach (string verb in (string[])["remove", "list"])
        {
            var shortened = await OfflineAsync(["archive", verb, "--from", In("taken"), "--cluster", $"{other}"[..8]]);
            Assert.True(shortened.Code == 2 && shortened.Errors.Contains("expected a whole cluster id"), shortened.Errors);
        }

        await first.VerbAsync("config", "set", "archive.url", In("taken"), "archive.replaces", $"[\"{other}\"]");
        Assert.Empty(Directory.GetFiles(In("taken"), "probe-*"));
    }

    [Fact]
    public async Task A_new_key_needs_proof_and_the_folder_keep_restores_the_moments_of_all_keys()
    {
        using var node = new StartedNode("one", "start", "--archive", In("archive"));
        await node.StartAsync();
        var (own, stranger) = (AgeIdentity.Generate(), AgeIdentity.Generate());
        File.WriteAllText(In("own.key"), $"# mine\r\n{own.ToSecretText()}\r\n");
        await node.VerbRefusesAsync("archive rekey", "config", "set", "archive.recipients", $"[\"{stranger.Recipient}\"]");
        var guess = new ArchiveKeyRequest($"{stranger.Recipient}", Answer: "0");
        Assert.NotNull((await PostAsync<ArchiveKeyDocument>(node, ArchiveChangeEndpoint.KeyPath, guess)).Challenge);
        Assert.Equal("[]", await node.VerbAsync("config", "get", "archive.recipients"));

        await node.VerbAsync("archive", "rekey", "--keep", In("keep"));
        await node.CallAsync("SET", "k", "early");
        string early = Now();
        await node.VerbRefusesAsync("lacks the present key", "archive", "rekey", "--keep", In("other"));
        Assert.False(Path.Exists(In("other")));
        await node.VerbAsync("archive", "rekey", "--keep", In("keep"), "--identity", In("own.key"));
        await node.CallAsync("SET", "k", "late");

        Assert.Equal([In("keep/archive.key")], Directory.GetFiles(In("keep")));
        await RestoresAsync(In("archive"), "--identity", In("keep/archive.key"), "--time", early);
        await RestoresAsync(In("archive"), "--identity", In("own.key"), "--time", Now());
        await node.VerbAsync("config", "set", "archive.recipients", $"[\"{own.Recipient}\", \"{stranger.Recipient}\"]");
        await node.VerbRefusesAsync("archive rekey", "config", "set", "archive.recipients", $"[\"{stranger.Recipient}\"]");

        await node.VerbRefusesAsync("is lost with --drop", "archive", "rekey", "--keep", In("other"), "--old-key-lost");
        await node.VerbRefusesAsync("--drop needs a recipient", "archive", "rekey", "--keep", In("keep"), "--drop", "age1typo");
        await node.VerbAsync("archive", "rekey", "--keep", In("keep"));
        Assert.Equal(new HashSet<AgeRecipient> { KeptKeys()[0].Recipient, stranger.Recipient }, (await RecipientsAsync(node)).ToHashSet());
        await node.VerbAsync("archive", "rekey", "--keep", In("keep"), "--drop", $"{stranger.Recipient}");
        Assert.Equal([KeptKeys()[0].Recipient], await RecipientsAsync(node));
    }

    [Fact]
    public async Task An_interrupted_change_of_the_key_can_be_finished_and_is_never_taken_for_a_later_one()
    {
        using var node = new StartedNode("one", "start", "--archive", In("archive"));
        await node.StartAsync();
        string[] rekey = ["archive", "rekey", "--keep", In("keep")], goOn = [.. rekey, "--identity", In("keep/archive.key")];

        await InterruptAsync();
        await node.VerbAsync(goOn);
        Assert.Equal([Assert.Single(KeptKeys()).Recipient], await RecipientsAsync(node));
        await node.VerbRefusesAsync("use that key already", goOn);

        await InterruptAsync();
        var interrupted = KeptKeys()[0].Recipient;
        await node.VerbAsync("restart");
        await node.VerbAsync(rekey);
        Assert.NotEqual(interrupted, Assert.Single(await RecipientsAsync(node)));
        await RestoresAsync(In("archive"), "--identity", In("keep/archive.key"), "--time", Now());

        // Last, because it leaves the node in the middle of a restart.
        var (code, advice) = await node.PressCtrlCAsync("one: restarting", rekey);
        Assert.True(code == 130 && advice.Contains($"With --identity {In("keep/archive.key")} it goes on"), $"code {code}: {advice}");

        // The key is stored, and no node has been restarted.
        async Task InterruptAsync()
        {
            var key = AgeIdentity.Generate();
            new ArchiveKeyFile(new KeepFolder(In("keep"))).Add(key);
            var request = new ArchiveKeyRequest($"{key.Recipient}");
            string challenge = (await PostAsync<ArchiveKeyDocument>(node, ArchiveChangeEndpoint.KeyPath, request)).Challenge!;
            request = request with { Answer = ArchiveKeyChange.AnswerTo(challenge, [key]) };
            Assert.Null((await PostAsync<ArchiveKeyDocument>(node, ArchiveChangeEndpoint.KeyPath, request)).Challenge);
        }
    }

    [Fact]
    public async Task A_move_never_merges_two_archives_and_a_loss_of_all_nodes_during_it_is_restored_from_both_stores()
    {
        using var node = new StartedNode("one", "start", "--archive", In("first"));
        await node.StartAsync();
        await RestoresAsync(In("first"), "--time", Now());
        await node.VerbAsync("config", "set", "archive.url", In("old"), "--restart");
        await RestoresAsync(In("old"), "--time", Now());
        Directory.CreateSymbolicLink(In("link"), In("old"));
        foreach (string used in (string[])["first", "old/", "link"])
            await node.VerbRefusesAsync("has objects of cluster", "archive", "move", "--to", In(used));

        await StoreNewUrlAsync(node);
        await node.CallAsync("SET", "in-old", "1");
        await RestoresAsync(In("old"), "--time", Now());
        await node.VerbAsync("restart");
        await node.CallAsync("SET", "in-new", "2");
        await node.StopAsync();

        foreach (string store in (string[])["old", "new"])
        {
            var (code, refusal) = await OfflineAsync(["archive", "restore", "--from", In(store), "--to", In("refused")]);
            Assert.True(code == 1 && refusal.Contains("add --with") && !Path.Exists(In("refused")), refusal);
        }

        Assert.Equal(0, (await OfflineAsync(["archive", "restore", "--from", In("old"), "--dry-run", "--accept-gap"])).Code);
        var apart = await OfflineAsync(["archive", "restore", "--from", In("old"), "--with", In("first"), "--dry-run"]);
        Assert.Contains("no move connects", apart.Errors);
        using var restored = new StartedNode("restored", "start");
        var both = await OfflineAsync(["archive", "restore", "--from", In("old"), "--with", In("new"), "--to", restored.Data]);
        Assert.True(both.Code == 0, both.Errors);
        await restored.StartAsync();
        Assert.Contains("2", await restored.CallAsync("DBSIZE"));
    }

    [Fact]
    public async Task A_move_that_is_interrupted_under_writes_loses_no_moment_and_is_finished_as_the_advice_says()
    {
        string[] small = ["cluster.segment-bytes=1MiB", "cluster.merge.min-bytes=1MiB", "cluster.wal-keep-bytes=1MiB"];
        using var first = new StartedNode("first", ["start", "--archive", In("old"), .. StartedNode.Defining(small)]);
        using var second = new StartedNode("second", ["start", .. StartedNode.Defining([first.Seed, .. small])]);
        await first.StartAsync();
        await second.StartAsync();
        await first.CallAsync("SET", "k", "early");
        string early = Now();
        await RestoresAsync(In("old"), "--time", early);
        await first.VerbRefusesAsync("parent folder does not exist", "archive", "move", "--to", In("typo/new"));

        // This is what Ctrl+C leaves before the first restart. The nodes then archive whole segments to the old store.
        await StoreNewUrlAsync(first);
        for (int i = 0; i < 60; i++) await first.CallAsync("SET", "k", new string('x', 100_000));
        await Poll.UntilAsync("segments are in the old store", () =>
            Directory.GetFiles(In("old"), "wal-*.side", SearchOption.AllDirectories).Length >= 5);
        string between = Now();
        await first.StatusAsync(status => status.Advice?.Any(line => line.Contains($"`cluster archive move --to {In("new")}`")) == true);
        await first.VerbRefusesAsync("an earlier move is not finished", "archive", "move", "--to", In("third"));
        string done = await second.VerbAsync("archive", "move", "--to", In("new"));

        string id = $"{Guid.Parse(new DirectoryInfo(In("old")).GetDirectories().Single(folder => folder.Name != ".tmp").Name)}";
        Assert.Contains($"`cluster archive remove --from {In("old")} --cluster {id}`", done);
        Assert.Empty(Directory.GetFiles(In("new"), "*.gap", SearchOption.AllDirectories));
        foreach (string moment in (string[])[early, between, Now()]) await RestoresAsync(In("new"), "--time", moment);
        await RestoresAsync(In("new"), "--latest");
        Assert.Equal(0, (await OfflineAsync(["archive", "verify", "--from", In("new")])).Code);
        Assert.Contains("already", await first.VerbAsync("archive", "move", "--to", In("new")));
        var after = await first.StatusAsync(status => status.Advice?.Any(line => line.Contains("archive move")) == false);
        Assert.Contains(after.Advice!, line => line.Contains($"its configuration has cluster.archive.url = {In("old")}"));
        Assert.DoesNotContain(after.Advice!, line => line.Contains("config set archive.url"));
        var (code, refusal) = await OfflineAsync(["archive", "remove", "--from", In("new"), "--cluster", id]);
        Assert.True(code == 2 && refusal.Contains("still writes"), refusal);
    }

    [Fact, Trait("Needs", "minio")]
    public async Task A_move_gives_the_nodes_the_credentials_of_the_new_store_and_keeps_those_of_the_old_one()
    {
        using var server = new S3Server();
        using S3Proxy old = new(server.Endpoint) { AccessKeys = ["old"] }, next = new(server.Endpoint) { AccessKeys = ["next"] };
        foreach (string key in (string[])["old", "next", "later"])
            File.WriteAllText(In($"{key}.conf"), $"cluster.archive {{ access-key = {key}, secret-key = {S3Server.Key} }}");
        using var node = new StartedNode("one", "start", "--listen", "127.0.0.1", "--archive", UrlOf(old), "--config", In("old.conf"));
        await node.StartAsync();
        await node.StatusAsync(status => status.Backup?.RestorableTo is not null);

        await node.VerbRefusesAsync("stays where it is", "archive", "move", "--to", UrlOf(next));

        string[] move = ["archive", "move", "--to", UrlOf(next), "--config", In("next.conf")];
        await node.InterruptVerbAsync("copying", move);
        old.AccessKeys = ["old", "later"];
        next.AccessKeys = ["next", "later"];
        await node.VerbRefusesAsync("a move of the archive is not finished", "rotate", "credentials", "--config", In("later.conf"));
        await node.VerbRefusesAsync("leave --config out", "archive", "move", "--to", UrlOf(next), "--config", In("later.conf"));
        await node.VerbAsync(move);
        await ArchivesToAsync(next);

        await node.VerbRefusesAsync("has objects of cluster", "archive", "move", "--to", UrlOf(old));
        await node.VerbAsync("archive", "move", "--to", UrlOf(old).Replace("?", "-again?"), "--config", In("old.conf"));
        await ArchivesToAsync(old);

        // A node that has just restarted first looks for the archive's end.
        Task ArchivesToAsync(S3Proxy store) => Poll.UntilAsync($"it archives to {store.Endpoint}", async () =>
        {
            var (code, status) = await node.TryVerbAsync("archive", "status");
            return code == 0 && status.Contains($"archiving to bucket {S3Server.Bucket} at {store.Endpoint}") ? null : status;
        }, Poll.ByProcess);

        static string UrlOf(S3Proxy store) =>
            $"s3://{S3Server.Bucket}/{store.AccessKeys!.First()}?region=us-east-1&endpoint={store.Endpoint.ToString().TrimEnd('/')}";
    }

    [Fact, Trait("Needs", "minio")]
    public async Task A_move_waits_until_the_old_store_has_its_record_and_names_the_way_to_give_that_store_up()
    {
        using var server = new S3Server();
        using var old = new S3Proxy(server.Endpoint) { AccessKeys = ["old"] };
        File.WriteAllText(In("old.conf"), $"cluster.archive {{ access-key = old, secret-key = {S3Server.Key} }}");
        string url = $"s3://{S3Server.Bucket}/old?region=us-east-1&endpoint={old.Endpoint.ToString().TrimEnd('/')}";
        using var node = new StartedNode("one", "start", "--archive", url, "--config", In("old.conf"));
        await node.StartAsync();
        await node.StatusAsync(status => status.Backup?.RestorableTo is not null);
        await node.CallAsync("SET", "early", "1");
        string early = Now();
        await node.CallAsync("SET", "archived", "1");
        await node.CallAsync("SAVE");
        old.Fault = static (method, _) => method == "PUT" ? S3Fault.Full : S3Fault.None;
        await node.CallAsync("SET", "late", "1");

        Assert.Equal(ArchiveMoveDocument.Copying, (await StepAsync()).Stage);
        Assert.Contains($"`cluster config set archive.url {In("new")} --restart`", (await StepAsync()).Detail);
        Assert.Equal(url, await node.VerbAsync("config", "get", "archive.url"));

        await node.VerbAsync("dismiss", "archive-move");
        await node.VerbAsync("config", "set", "archive.url", In("new"), "--restart");
        foreach (string moment in (string[])[Now(), early]) await RestoresAsync(In("new"), "--time", moment);

        Task<ArchiveMoveDocument> StepAsync() =>
            PostAsync<ArchiveMoveDocument>(node, ArchiveChangeEndpoint.MovePath, new ArchiveMoveRequest(In("new")));
    }

    private static string Now() => $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.ffffffZ}";

    private static async Task<T> PostAsync<T>(StartedNode node, string path, object request)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var reply = await client.PostAsJsonAsync($"http://127.0.0.1:{node.HttpPort}{path}", request);
        Assert.True(reply.IsSuccessStatusCode, await reply.Content.ReadAsStringAsync());
        return (await reply.Content.ReadFromJsonAsync<T>())!;
    }

    private static async Task<(int Code, string Errors)> OfflineAsync(string[] words)
    {
        using var verb = NodeProcess.Start(words, []);
        string output = await verb.RestAsync();
        return (await verb.ExitCodeAsync(), output + verb.ErrorText);
    }

    private static async Task<AgeRecipient[]> RecipientsAsync(StartedNode node) =>
        ArchiveKeyChange.RecipientsIn(await node.VerbAsync("config", "get", "archive.recipients"));

    private List<AgeIdentity> KeptKeys() => new ArchiveKeyFile(new KeepFolder(In("keep"))).Read();

    private Task StoreNewUrlAsync(StartedNode node) => Poll.UntilAsync("the new URL is stored", async () =>
    {
        var step = await PostAsync<ArchiveMoveDocument>(node, ArchiveChangeEndpoint.MovePath, new ArchiveMoveRequest(In("new")));
        return step.Stage == ArchiveMoveDocument.Restart ? null : step.Stage;
    });

    private Task RestoresAsync(string url, params string[] options) => Poll.UntilAsync($"{url} restores {options[^1]}", async () =>
        await OfflineAsync(["archive", "restore", "--from", url, "--to", In($"{Guid.NewGuid()}"), .. options]) is (not 0, var why)
            ? why
            : null, Poll.ByProcess);

    private string In(string name) => Path.Combine(_place.Path, name);
}
