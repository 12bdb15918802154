using System.Text;
using System.Text.RegularExpressions;
using Cluster.Shards.Batches;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Wire;
using Cluster.TestSupport;
using ClusterConnections;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>Code decides by the code of an error, and never by its wording (docs/design/errors.md).</summary>
public partial class ErrorCodeTests
{
    private const string Search = @"(Contains|StartsWith|EndsWith|IndexOf|LastIndexOf|Split|Replace|SequenceEqual|Equals)\(";

    /// <summary>They turn a text into a code, where a protocol has only the text.</summary>
    private static readonly string[] Decoders = ["FixedWording.cs", "PeerErrors.cs", "RedisCode.cs"];

    /// <summary>They read the messages of other software, which has no code for the case.</summary>
    private static readonly string[] ReadersOfOthers =
    [
        "JsonInput.cs", "ObjectForm.cs", // System.Text.Json
        "RedisConnector.cs", // StackExchange.Redis
        "ExportTarget.cs", "ReplicaConnection.cs", "SourceServers.cs", // a Redis server
        "FileVerbs.cs", "RestoreJob.cs", "SqlConnection.cs", "SqlDatabase.cs", "SqliteConnection.cs", // SQLite
        "AzureBlobStore.cs", // Azure
        "UsageError.cs", // System.CommandLine
    ];

    /// <summary>They look for a name in a message, so as not to print it twice.</summary>
    private static readonly string[] SeekersOfNames = ["ArchiveAudit.cs", "ReplicateVerb.cs"];

    /// <summary>They read the name of a SQL type, which has several words.</summary>
    private static readonly string[] ReadersOfTypes = ["ServerMappings.cs"];

    [Fact]
    public void Only_the_listed_files_look_into_the_text_of_an_error()
    {
        var found = (from file in Repository.Sources("src")
                     from line in File.ReadLines(file)
                     where ReadsWording(line)
                     select (File: Path.GetFileName(file), Line: line.Trim())).ToList();
        string[] listed = [.. Decoders, .. ReadersOfOthers, .. SeekersOfNames, .. ReadersOfTypes];

        Assert.True(found.TrueForAll(use => listed.Contains(use.File)), string.Join('\n', found.Where(use => !listed.Contains(use.File))));
        Assert.Empty(listed.Except(found.Select(use => use.File)));
    }

    [Theory]
    [InlineData(true, """catch (IOException e) when (e.Message.Contains("busy"))""")]
    [InlineData(true, "string cause = error.Message[prefix.Length..];")]
    [InlineData(true, """if (e is { Message: "no room" }) return;""")]
    [InlineData(true, """if (reply.Error?.StartsWith(Prefix) == true) return;""")]
    [InlineData(true, """if (answer.Contains("has no bucket")) return;""")]
    [InlineData(true, """if (bytes.StartsWith("TRYAGAIN "u8)) return;""")]
    [InlineData(true, """if (reply.Text.Split(' ')[0] is "MOVED") return;""")]
    [InlineData(true, "if (done.Error == SlotErrors.Moving) return;")]
    [InlineData(true, "if (reply.SequenceEqual(ShardErrors.Failed)) return;")]
    [InlineData(false, "if (reply.Code is RedisCode.Moved || e.Error == BucketError.Busy) return;")]
    [InlineData(false, """log.Say($"waiting: {e.Message.TrimEnd('.')}");""")]
    [InlineData(false, """router.Fail("ERR " + reason);""")]
    public void A_test_of_wording_is_told_from_a_test_of_a_code(bool reads, string line) => Assert.Equal(reads, ReadsWording(line));

    [Theory]
    [InlineData("TRYAGAIN in any words", "TryAgain")]
    [InlineData("UNKNOWN", "Unknown")]
    [InlineData("BUSYKEY Target key name already exists.", "Other")]
    [InlineData("err in small letters", "Other")]
    [InlineData("NONE of ours", "Other")]
    [InlineData("", "None")]
    public void The_code_of_a_Redis_error_is_its_whole_first_word(string error, string code)
    {
        Assert.Equal(code, $"{RedisError.CodeOf(error)}");
        Assert.Equal(code, $"{RedisError.CodeOf(Encoding.UTF8.GetBytes(error))}");
    }

    [Theory]
    [InlineData("MetaLeaderChanged", "TRYAGAIN the meta shard has another leader now, or none: try again")]
    [InlineData("LevelBeingRaised", "TRYAGAIN the cluster is being raised to level 10; waiting for n2 to store it")]
    [InlineData("ReportsMissing", "TRYAGAIN cannot confirm that n2 is empty")]
    [InlineData("SlotsMoving", "TRYAGAIN a move of shards is under way, and this one cannot serve its slots now")]
    [InlineData("SlotWithoutElements", "ERR the slot 's' has no elements: create another one with --kind elements")]
    [InlineData("UnknownSlotCommand", "ERR unknown replication slot command")]
    [InlineData("StorageFailed", "MISCONF the shard's storage on this node has failed: see its log, other nodes serve the shard")]
    [InlineData(
        "ValueDamaged",
        "MISCONF the stored value is damaged, and no replica has supplied an intact copy: see the log of the shard's leader")]
    [InlineData(
        "SessionOfParent",
        "UNKNOWN outcome unknown, shard=? term=? lsn=? (the session began before its shard was moved: start a new session)")]
    [InlineData("Other", "TRYAGAIN the node is stopping")]
    public void The_errors_between_nodes_keep_the_wording_of_the_last_release(string code, string error) =>
        Assert.Equal(code, $"{PeerErrors.CodeOf(error)}");

    [Fact]
    public void The_texts_that_clients_and_verbs_of_the_last_release_test_keep_their_wording()
    {
        Assert.Equal("the cluster has no bucket ", FixedWording.NoBucket);
        Assert.Equal("unknown ", FixedWording.UnknownName);
        Assert.Contains("cluster.http.require-tls", FixedWording.PlainHttpRefused);
        Assert.Equal("ERR closing the connection", FixedWording.ClosingConnection);
        Assert.Equal("concerns all shards", FixedWording.ConcernsAllShards);
        Assert.Equal("command 2 (insert): a (b): c", FixedWording.InCommand(1, "insert", "a (b): c"));
        Assert.Equal("a (b): c", FixedWording.CauseInCommand("command 2 (insert): a (b): c"));
        Assert.Equal("ERR set 'k' has failed: OOM no room", FixedWording.InImportStep("set", "k", "OOM no room"));
        Assert.Equal(RedisCode.Oom, FixedWording.CodeInImportStep("ERR set 'k' has failed: OOM no room"));
        Assert.Equal(RedisCode.WrongType, FixedWording.CodeInImportStep("ERR set 'a: OOM b' has failed: WRONGTYPE no string"));
        Assert.Equal("the move does not fit", MoveCost.DoesNotFit);
        Assert.True(FixedWording.IsRefusalOfNode(Encoding.UTF8.GetString(ShardErrors.Failed)));
    }

    private static bool ReadsWording(string line) => !line.TrimStart().StartsWith("//", StringComparison.Ordinal)
        && (InMessage().IsMatch(line) || ForPhrase().IsMatch(line) || ForCode().IsMatch(line) || ForConstant().IsMatch(line));

    /// <summary>A search in, or a cut of, something that is named like an error.</summary>
    [GeneratedRegex(@"\b(Message|Error|error|problem|refusal|failure)[?!]?\." + Search + @"|\.Message(\[| (==|!=|is) "")|[{,] Message: """)]
    private static partial Regex InMessage();

    /// <summary>A search for two or more small words, in whatever text.</summary>
    [GeneratedRegex(Search + @"\[?""[^""]*\b[a-z]+ [a-z]{2}")]
    private static partial Regex ForPhrase();

    [GeneratedRegex("(" + Search + @"|== |!= |\bis |\bor |\bnot \(?|Code: |\bis \[)""-?"
        + @"(ERR|TRYAGAIN|UNKNOWN|CLUSTERDOWN|LOADING|MOVED|MISCONF|NO(SLOT|PERM|AUTH|REPLICAS)|SLOTLOST|SEALED|WRONG(PASS|TYPE))\b")]
    private static partial Regex ForCode();

    [GeneratedRegex("(" + Search + @"|== |!= )(?!SslPolicy)[A-Z]\w*Errors\.\w+\b(?!\()|Errors\.\w+\." + Search)]
    private static partial Regex ForConstant();
}
