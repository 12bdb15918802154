using Cluster.Node.Verbs.Archive;
using Cluster.ObjectStores.Stores;
using Cluster.Scenarios.Harness;
using Cluster.Server.Control.Archiving;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;
using Cluster.Server.Start;
using Cluster.Shards.Topology;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Archive;

/// <summary>What a new key and a move of the archive leave in files.</summary>
public sealed class ArchiveChangeGoldenTests
{
    [Fact]
    public void A_new_key_comes_first_in_its_file_and_the_cluster_stores_the_recipients_as_a_list()
    {
        var golden = new ArchiveKeyFile(new KeepFolder(Fixture("archive-key-v1")));
        var keys = golden.Read();
        Assert.Equal([true, false], keys.Select(key => key.Recipient.IsHybrid));

        using var folder = new Folder();
        var written = new ArchiveKeyFile(new KeepFolder(folder.Path));
        File.Copy(Fixture("age-cli/identity.txt"), written.FileName);
        written.Add(keys[0]);
        Assert.Equal(File.ReadAllBytes(golden.FileName), File.ReadAllBytes(written.FileName));

        var stored = SharedDocument.Read(new SharedConfig(File.ReadAllText(Fixture("archive-key-v1/document.json")))).Config!;
        Assert.Equal([keys[1].Recipient], ArchiveKeyChange.RecipientsIn(stored.Values[Protection.RecipientsKey]));
        Assert.Equal(stored.Values[Protection.RecipientsKey], Definition.ListOf([$"{keys[1].Recipient}"]));
    }

    [Fact]
    public void The_credentials_of_a_move_are_those_of_both_stores()
    {
        string path = Fixture("credentials-v1/moved.json");
        var read = ApiJson.Read<RotatedCredentials>(File.ReadAllBytes(path));
        Assert.Equal(new StoreKeys("old", "old-secret"), read.For("s3://bucket/old"));
        Assert.Equal(new StoreKeys("new", "new-secret") { Rotation = "0123" }, read.For("s3://bucket/new"));
        Assert.Equal(["abcd"], read.Replaced!);
        Assert.Equal(File.ReadAllText(path), ApiJson.Indented(read) + "\n");
    }

    private static string Fixture(string name) => Repository.Path("tests", "fixtures", name);
}
