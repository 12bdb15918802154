using Cluster.Node.Tests.Launching;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;
using Cluster.Server.Start;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Keys;

/// <summary>The verbs for keys and the archive, in a cluster with TLS that the last release has founded.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux"), Trait("Needs", "releases"), Trait("Needs", "minio")]
public sealed class MixedReleaseTests : IDisposable
{
    private readonly Folder _laptop = new();

    public void Dispose() => _laptop.Dispose();

    [Fact]
    public async Task During_an_upgrade_each_verb_works_or_names_the_older_node_and_changes_nothing()
    {
        using var server = new S3Server();
        using var store = new S3Proxy(server.Endpoint) { AccessKeys = ["old", "new"] };
        foreach (string key in (string[])["old", "new"])
            File.WriteAllText(In(key), $"cluster.archive {{ access-key = {key}, secret-key = {S3Server.Key} }}");
        string url = $"s3://{S3Server.Bucket}/shop?region=us-east-1&endpoint={store.Endpoint.ToString().TrimEnd('/')}";
        string[] start = ["start", "--listen", "127.0.0.1"];
        using var older = new StartedNode("older", start) { Program = PastRelease.Program };
        older.More = ["--archive", url, "--config", In("old")];
        await older.StartAsync();
        var keep = new KeepFolder(In("keep"));
        Directory.Move(Path.Combine(older.Data, "keep"), keep.Folder);
        using var newer = new StartedNode("newer", start) { More = ["--join", await older.VerbAsync("token")] };
        await newer.StartAsync();
        await newer.StatusAsync(status => status is { Shards: [{ InService: 2 }], Backup.RestorableTo: not null });
        (string authority, string archiveKey) = (File.ReadAllText(keep.AuthorityFile), File.ReadAllText(keep.ArchiveKeyFile));
        string settings = await newer.VerbAsync("config");

        string[][] changes = [["archive", "rekey", "--keep", keep.Folder], ["archive", "move", "--to", In("moved")]];
        foreach (string[] change in changes)
        {
            await newer.VerbRefusesAsync("older runs an older release", change);
            await older.VerbRefusesAsync("runs a release without this command", change);
        }

        Assert.Equal(archiveKey, File.ReadAllText(keep.ArchiveKeyFile));
        Assert.Equal(settings, await newer.VerbAsync("config"));
        Assert.False(Path.Exists(In("moved")));

        string[] rotate = ["rotate", "authority", "--keep", keep.Folder];
        await newer.VerbAsync(rotate);
        await older.VerbRefusesAsync("runs a release that cannot cancel", [.. rotate, "--cancel"]);
        await newer.VerbAsync([.. rotate, "--cancel"]);
        foreach (var node in (StartedNode[])[older, newer])
            Assert.Equal(authority, File.ReadAllText(new StartFolder(node.Data).AuthorityFile));
        await newer.VerbAsync(rotate);
        await newer.VerbAsync([.. rotate, "--finish"]);
        Assert.NotEqual(authority, File.ReadAllText(keep.AuthorityFile));
        (await older.DialAsync(keep.AuthorityFile)).Dispose();

        await newer.VerbAsync("rotate", "secret");
        await newer.VerbAsync("rotate", "credentials", "--config", In("new"));
        store.AccessKeys = ["new"];
        var uploaded = store.NextTailAsync();
        await newer.VerbAsync("config", "set", "maxmemory", "1GiB");
        await Poll.UntilAsync("a tail is uploaded with the new key", () => uploaded.IsCompleted);

        foreach (var node in (StartedNode[])[older, newer])
        {
            node.VerbVariables = [("AWS_ACCESS_KEY_ID", "new"), ("AWS_SECRET_ACCESS_KEY", S3Server.Key)];
            await node.VerbAsync("keep", "check", "--keep", keep.Folder);
        }
    }

    private string In(string name) => Path.Combine(_laptop.Path, name);
}
