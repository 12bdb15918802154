using System.Buffers.Binary;
using System.Numerics;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Cluster.Buckets;
using Cluster.Scenarios.Corpus.Shared;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Sqlite;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Corpus;

/// <summary>What each release has stored opens whole in this build. tests/fixtures/SOURCES.md describes the corpus.</summary>
[Trait("Tier", "2")]
public sealed class CorpusScenarios(ITestOutputHelper output)
{
    private const string NewNote = "new";

    public enum Part
    {
        Cluster,
        Archive,
        Files,
    }

    public static TheoryData<string, Part> Cases(bool ofNewest)
    {
        var newest = UnpackedCorpus.Names.Max(UnpackedCorpus.ReleaseOf);
        TheoryData<string, Part> cases = [];
        foreach (string name in UnpackedCorpus.Names.Where(name => UnpackedCorpus.ReleaseOf(name) == newest == ofNewest))
            foreach (var part in Enum.GetValues<Part>()) cases.Add(name, part);
        return cases;
    }

    [Theory, MemberData(nameof(Cases), true)]
    public Task What_the_newest_release_has_stored_opens_whole(string name, Part part) => OpenAsync(name, part);

    [Theory, MemberData(nameof(Cases), false)]
    public Task What_an_earlier_release_has_stored_opens_whole(string name, Part part) => OpenAsync(name, part);

    private async Task OpenAsync(string name, Part part)
    {
        using var corpus = new UnpackedCorpus(name);
        try
        {
            if (part == Part.Cluster) await OpenClusterAsync(corpus);
            else if (part == Part.Archive) await RestoreAsync(corpus);
            else await OpenFilesAsync(corpus);
        }
        catch
        {
            output.WriteLine(corpus.Logs());
            throw;
        }
    }

    /// <summary>Three killed nodes go on. So does their standby, through the archive that both builds have written.</summary>
    private static async Task OpenClusterAsync(UnpackedCorpus corpus)
    {
        var expected = corpus.Expected;
        var nodes = await corpus.StartClusterAsync();
        await Answers.CompareAsync(nodes[0], expected.State);
        await CompareAsync(nodes[0], expected);
        foreach (var node in nodes)
        {
            // On such a connection KEYS lists only the shards that the node leads.
            await Answers.CompareAsync(node, expected.Data.Where(question => question.Command is not ["KEYS", ..]), fromReplica: true);
            await Answers.CompareAccessAsync(node, expected.Access);
        }

        await Answers.CompareSlotsAsync(nodes[1], expected.Slots);
        if (expected.IsResharding)
        {
            await FinishReshardingAsync(nodes[0]);
            await Answers.CompareSlotsAsync(nodes[2], expected.Slots);
        }

        expected = await WriteAsync(nodes[1], expected);
        await Task.WhenAll(nodes.Select(node => node.KillAsync()));
        await corpus.StartClusterAsync(nodes);
        await Answers.CompareAsync(nodes[2], expected.State);
        await CompareAsync(nodes[2], expected);
        await corpus.ArchiveReachesNowAsync();
        await Task.WhenAll(nodes.Select(node => node.KillAsync()));

        await corpus.ArchiveAsync("verify");
        await corpus.ArchiveAsync("follow", "--to", "standby", "--once");
        await corpus.RunAsync("archive", "open", "--data", "standby");
        await CompareAsync(await corpus.StartRestoredAsync("standby"), expected);
    }

    /// <summary>The archive as the release has left it.</summary>
    private static async Task RestoreAsync(UnpackedCorpus corpus)
    {
        await corpus.ArchiveAsync("verify");
        await corpus.ArchiveAsync("restore", "--to", "restored");
        var node = await corpus.StartRestoredAsync("restored");
        await CompareAsync(node, corpus.Expected);
        await Answers.CompareAsync(node, NewWrites.Of(corpus.Expected));
        await Answers.CompareAsync(node, NewWrites.ReadsOf(corpus.Expected));
        foreach (var (name, bucket) in corpus.Expected.Application.Buckets)
        {
            await using var store = node.OpenDocuments(name);
            await CompareCustomersAsync(store, bucket.Customers!);
        }
    }

    private static async Task OpenFilesAsync(UnpackedCorpus corpus)
    {
        await OpenLocalJournalAsync(corpus);
        foreach (var (name, bucket) in corpus.Expected.Files.Buckets)
            await OpenBucketAsync(corpus.PathOf($"buckets/{name}.bucket"), bucket);
        if (corpus.Expected.Replicator is { } replicated) await ReplicateAsync(corpus, replicated);
    }

    private static async Task CompareAsync(CorpusNode node, Expected expected)
    {
        await Answers.CompareAsync(node, expected.Data);
        await Answers.CompareAccessAsync(node, expected.Access);
        if (expected.Application.Notebooks.Count == 0) return;
        using var system = node.OpenJournal();
        foreach (var (id, state) in expected.Application.Notebooks) Assert.Equal(state, await Notebook.RunAsync(system, id));
        Assert.Equal(expected.Application.Tagged, await JournalClient.TaggedAsync(system));
    }

    /// <summary>Returns what is expected from then on.</summary>
    private static async Task<Expected> WriteAsync(CorpusNode node, Expected expected)
    {
        await Answers.CompareAsync(node, NewWrites.Of(expected));
        var notebooks = expected.Application.Notebooks.ToDictionary(pair => pair.Key, pair => NewWrites.WithNote(pair.Value, NewNote));
        if (notebooks.Count > 0)
        {
            using var system = node.OpenJournal();
            foreach (var (id, state) in notebooks) Assert.Equal(state, await Notebook.RunAsync(system, id, NewNote));
        }

        return expected with
        {
            Data = [.. expected.Data, .. NewWrites.ReadsOf(expected)],
            Application = expected.Application with { Notebooks = notebooks },
        };
    }

    /// <summary>The release has set a rate at which the copy takes many minutes.</summary>
    private static async Task FinishReshardingAsync(CorpusNode node)
    {
        using var redis = await node.ConnectAsync(node.Administrator);
        var reply = await redis.AnswerAsync("CLUSTER", "RESHARD", "2", "RATE", "0", "FORCE");
        Assert.True(reply.Kind != ReplyKind.Error, reply.Text);
        await Poll.UntilAsync("the release's move has cut over", async () =>
        {
            string status = (await redis.AnswerAsync("CLUSTER", "RESHARD", "STATUS")).ToString();
            return Regex.IsMatch(status, "move=1 state=(sealed|finished)") ? null : status;
        }, Poll.Seldom);
    }

    private static async Task OpenLocalJournalAsync(UnpackedCorpus corpus)
    {
        string hocon = await File.ReadAllTextAsync(corpus.PathOf("local-journal.conf"));
        var config = ConfigurationFactory.ParseString(hocon.Replace("\"local-journal/", $"\"{corpus.PathOf("local-journal")}/"));
        var notebooks = corpus.Expected.Files.Notebooks;
        Assert.NotEmpty(notebooks);
        using (var system = ActorSystem.Create("corpus", config))
        {
            foreach (var (id, state) in notebooks) Assert.Equal(state, await Notebook.RunAsync(system, id));
            foreach (string id in notebooks.Keys) await Notebook.RunAsync(system, id, NewNote);
            await system.Terminate();
        }

        using var restarted = ActorSystem.Create("corpus", config);
        foreach (var (id, state) in notebooks) Assert.Equal(NewWrites.WithNote(state, NewNote), await Notebook.RunAsync(restarted, id));
        await restarted.Terminate();
    }

    private static async Task OpenBucketAsync(string path, StoredBucket expected)
    {
        if (expected.Documents is not null)
        {
            const string Added = """{"_id": "new", "mail": "new@example.org"}""";
            using (var bucket = Bucket.Open(path))
            {
                bucket.Verify();
                Assert.Equal(expected.Documents, BucketLines.Of(bucket));
                var duplicate = Assert.Throws<BucketException>(() => bucket.Insert("""{"mail": "customer-1@example.org"}"""));
                Assert.Equal(BucketError.DuplicateKey, duplicate.Error);
                bucket.Insert(Added);
            }

            using var reopened = Bucket.Open(path);
            Assert.Equal(1, reopened.Delete(new BucketQuery(Added)));
            Assert.Equal(expected.Documents, BucketLines.Of(reopened));
        }

        if (expected.Customers is null) return;
        await using (var store = DocumentStore.Open(path)) await CompareCustomersAsync(store, expected.Customers);
        using var converted = Bucket.Open(path);
        converted.Verify();
    }

    /// <summary>Objects that a program has stored directly in a bucket reach a collection by their conversion.</summary>
    private static async Task CompareCustomersAsync(DocumentStore store, string[] expected)
    {
        await store.ConvertBucketAsync(_ => typeof(Customer));
        var customers = store.Collection<Customer>();
        Assert.Equal(expected, Customer.Lines(await customers.Where(customer => customer.Id > 0).ToListAsync()));

        var added = Customer.Number(100);
        await customers.InsertAsync(added);
        Assert.Equal(Customer.Lines([added]), Customer.Lines(await customers.Where(customer => customer.Mail == added.Mail).ToListAsync()));
        var duplicate = await Assert.ThrowsAsync<BucketException>(() => customers.InsertAsync(new() { Mail = Customer.Number(1).Mail }));
        Assert.Equal(BucketError.DuplicateKey, duplicate.Error);
    }

    private static async Task ReplicateAsync(UnpackedCorpus corpus, ReplicatedFile expected)
    {
        const string Database = "replicator/app.db";
        await RenumberFilesAsync(corpus, Database);
        Assert.Equal(expected.Backup, await RestoredAsync("old.db"));
        await RunAsync("replicate", "-once");
        Assert.Equal(expected.File, await RestoredAsync("continued.db"));

        using (var file = new SqliteFile(corpus.PathOf(Database))) file.Run("INSERT INTO notes VALUES(2000, 'new', 2, NULL)");
        await RunAsync("replicate", "-once");
        await RunAsync("validate", Database);
        Assert.Equal($"{expected.File}, 2000 new 2.0 NULL", await RestoredAsync("restarted.db"));

        Task RunAsync(string verb, params string[] options) => corpus.RunAsync(["sqlite", verb, "-config", "replicate.yml", .. options]);

        async Task<string?> RestoredAsync(string file)
        {
            await RunAsync("restore", "-o", file, Database);
            return SqliteFile.Query(corpus.PathOf(file), expected.Query);
        }
    }

    /// <summary>
    /// A replicator knows its files by their inodes, which an upgrade keeps and unpacking does not (docs/formats/sqlite-position.md).
    /// </summary>
    private static async Task RenumberFilesAsync(UnpackedCorpus corpus, string database)
    {
        const int InodeOffset = 56, ChecksumOffset = 72;
        string[] inodes = await corpus.RunProgramAsync("/usr/bin/stat", "--format=%i", database, $"{database}-wal");
        string positionFile = corpus.PathOf("replicator/.app.db-replicate/position");
        byte[] position = await File.ReadAllBytesAsync(positionFile);
        Assert.Equal(Checksum(), BinaryPrimitives.ReadUInt32LittleEndian(position.AsSpan(ChecksumOffset)));
        BinaryPrimitives.WriteUInt64LittleEndian(position.AsSpan(InodeOffset), ulong.Parse(inodes[0]));
        BinaryPrimitives.WriteUInt32LittleEndian(position.AsSpan(ChecksumOffset), Checksum());
        await File.WriteAllBytesAsync(positionFile, position);

        string checksumsFile = corpus.PathOf("replicator/.app.db-replicate/checksums-v1");
        if (!File.Exists(checksumsFile)) return; // Release 0.2.0 has none.
        byte[] checksums = await File.ReadAllBytesAsync(checksumsFile);
        BinaryPrimitives.WriteUInt64LittleEndian(checksums, ulong.Parse(inodes[1]));
        await File.WriteAllBytesAsync(checksumsFile, checksums);

        uint Checksum() => ~position[..ChecksumOffset].Aggregate(uint.MaxValue, BitOperations.Crc32C);
    }
}
