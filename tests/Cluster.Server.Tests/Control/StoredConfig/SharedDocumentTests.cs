using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Tests.Support;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Control.StoredConfig;

public sealed class SharedDocumentTests
{
    private static readonly Guid One = new(new string('1', 32)), Two = new(new string('2', 32));

    private TopologyContent _content =
        TopologyContent.Initial(One, 1, 1, [new(One, "a", "", "", "", ""), new(Two, "b", "", "", "", "")], level: 7);

    private SharedDocument Document => SharedDocument.Read(_content.SharedConfig);

    [Fact]
    public void A_change_that_arrives_again_does_not_bring_back_a_deleted_user()
    {
        Send(One, Set(1, "app on >p"));
        Send(Two, new() { Stamp = 1, Deleted = ["app", "app", "nobody"] });
        Assert.Equal("", Send(One, Set(1, "app on >p")));
        Assert.Empty(Document.Users);
        Assert.Equal(1, Document.Receipts[Two].Deleted);
    }

    [Fact]
    public void Of_two_changes_of_the_same_settings_the_second_is_refused_and_adoption_replaces_no_user()
    {
        Send(One, Set(1, "app on >p"));
        string kept = Document.Users["app"];
        var next = StoredSettings.None.With(new Dictionary<string, string> { ["cluster.fsync"] = "os" });
        var users = new Dictionary<string, string> { ["app"] = "user app off", ["b"] = "user b off" };
        Assert.Equal("", Send(One, new() { Stamp = 2, Config = next, NewUsers = users }));
        Assert.Contains("changed meanwhile", Send(Two, new() { Stamp = 1, Config = next }));
        Assert.Equal((1, kept, "user b off"), (Document.Config!.Revision, Document.Users["app"], Document.Users["b"]));
    }

    [Fact]
    public void Founders_are_told_the_names_of_what_differs_and_no_value()
    {
        static SharedDocument Founder(string fsync, params string[] users) => SharedDocument.Read(SharedDocument.Founding(
            StoredSettings.None.With(new Dictionary<string, string> { ["cluster.fsync"] = fsync, ["cluster.reads"] = "quorum" }),
            users.Select(line => UserEditor.Parse(line)!)));

        var own = Founder("os", "user default off", "user app on >one");
        var other = Founder("always", "user default off", "user app on >two", "user extra off");
        Assert.Equal(["the user app", "the user extra", "cluster.fsync"], own.DifferencesTo(other));
        Assert.Empty(own.DifferencesTo(own));
    }

    [Fact]
    public void Stored_settings_have_the_form_of_the_golden_file()
    {
        var values = new Dictionary<string, string> { ["cluster.defaults"] = "0.5", ["cluster.archive.url"] = "/bäckup" };
        var founding = SharedDocument.Founding(StoredSettings.None.With(values), [UserEditor.Parse("user default off")!]);
        string golden = Repository.Text("tests", "fixtures", "stored-settings-v1", "document.json").Trim();
        Assert.Equal(golden, founding.Json);
        Assert.Equal(values, SharedDocument.Read(new SharedConfig(golden)).Config!.Values);
    }

    [Fact]
    public void The_stored_form_is_that_of_the_golden_file_and_prints_no_hash()
    {
        Send(One, Set(1, "app on >p ~a* +get bucket:b"));
        Send(Two, new() { Stamp = 2, Settings = { ["timeout"] = "9" }, Fallback = "user default off" });
        byte[] golden = File.ReadAllBytes(Repository.Path("tests", "fixtures", "topology-v6", "topology-v6.bin"));
        Assert.Equal(golden, _content.Encode());
        Assert.Equal(_content.SharedConfig, TopologyContent.Decode(golden).SharedConfig);
        Assert.DoesNotContain(UserRules.HashOf("p"u8), _content.ToString());
    }

    [Fact]
    public void The_state_of_the_keys_has_the_form_of_the_golden_file()
    {
        var state = KeyState.None.WithForgotten(1).Beginning(KeyState.Secret, "0123") with { Revision = 1 };
        Assert.Equal("", Send(One, new() { Stamp = 1, Keys = new(state, [One, Two]) }));
        string golden = Repository.Text("tests", "fixtures", "key-state-v1", "document.json").ReplaceLineEndings("");
        Assert.Equal(golden, _content.SharedConfig!.Json);
        Assert.Equal(state.Rotations, SharedDocument.Read(new SharedConfig(golden)).Keys!.Rotations);
    }

    [Fact]
    public void A_move_of_the_archive_has_the_form_of_the_golden_file()
    {
        var move = new ArchiveMove("/old", "s3://bucket/new", HoldsLog: true);
        Assert.Equal(move, ReadBack(KeyState.None.Reminding(ArchiveMove.Topic, move.ToDetail()), "archive-move.json").Move);
    }

    [Fact]
    public void Retired_authorities_and_a_cancellation_have_the_form_of_the_golden_file()
    {
        var read = ReadBack((KeyState.None with { Retired = ["first"] }).Cancelling("second", ["third"]), "retired.json");
        Assert.Equal(["first", "third"], read.RetiredAuthorities);
        Assert.True(read.Rotations[KeyState.Authority].IsCancellation);
    }

    [Fact]
    public void A_stage_is_refused_if_a_member_was_not_asked_or_another_change_came_first()
    {
        var first = KeyState.None.Beginning(KeyState.Secret, "first") with { Revision = 1 };
        Assert.StartsWith("ERR", Send(One, new() { Stamp = 1, Keys = new(first, [One]) }));
        Assert.Equal("", Send(One, new() { Stamp = 2, Keys = new(first, [One, Two]) }));
        Assert.StartsWith("ERR", Send(Two, new() { Stamp = 1, Keys = new(first.Beginning(KeyState.Secret, "second"), [One, Two]) }));
        Send(Two, Set(2, "app on >p"));
        Assert.Equal("first", Document.Keys!.Rotations[KeyState.Secret].Id);
    }

    [Fact]
    public void A_wrong_rule_or_a_full_document_changes_nothing()
    {
        Assert.Contains("'+nothing'", Send(One, Set(1, "app on +nothing")));
        string pattern = new('x', 200 << 10);
        Assert.Equal("", Send(One, Set(2, $"a ~{pattern}")) + Send(One, Set(3, $"b ~{pattern}")));
        Assert.Contains("at most", Send(One, Set(4, $"c ~{pattern}")));
        Assert.Equal(["a", "b"], Document.Users.Keys);
    }

    [Fact]
    public async Task The_cluster_overrides_own_users_and_protects_an_open_default()
    {
        await using var node = new OneNode();
        var access = node.Services.Access;
        access.Set("app", ["on", ">own"]);
        access.Set("local", ["on", ">own"]);
        Send(One, Set(1, "app on >shared") with { Fallback = "user default off" });
        LoneCluster.CopyFor(node.Services).AdoptUsers(_content.SharedConfig!);
        access.RecheckSignIns();
        Assert.StartsWith("-NOAUTH", await node.CallAsync("GET k"));
        Assert.StartsWith("-WRONGPASS", await node.CallAsync("AUTH app own"));
        Assert.Equal("+OK", await node.CallAsync("AUTH local own"));
        Assert.Equal(["app"], access.Overridden);
        access.Replace(new Dictionary<string, UserRules> { ["default"] = UserEditor.Parse("user default on >own")! });
        Assert.NotNull(access.Authenticate("default"u8, "own"u8));
        Assert.NotNull(access.Authenticate("app"u8, "shared"u8));
    }

    [Fact]
    public async Task A_client_sets_nothing_up_on_a_node_that_does_not_know_the_users_yet()
    {
        await using var node = new OneNode();
        node.Services.Access.IsBehind = true;
        Assert.StartsWith("-LOADING", await node.CallAsync("ACL SETUSER early on >p ~* +@all"));
        Assert.StartsWith("-LOADING", await node.CallAsync("MONITOR"));
        Assert.StartsWith("-LOADING", await node.Connect().CallAsync("AUTH", "early", "p"));
        Assert.StartsWith("-LOADING", await node.Connect().CallAsync("AUTH", "early", "p\n"));
        node.Services.Access.IsBehind = false;
        Assert.StartsWith("-WRONGPASS", await node.Connect().CallAsync("AUTH", "early", "p"));
    }

    [Theory]
    [InlineData("right", "$-1")]
    [InlineData("wrong", "-NOAUTH")]
    public async Task A_password_that_an_open_node_takes_early_is_checked_when_the_users_arrive(string password, string reply)
    {
        await using var node = new OneNode();
        var access = node.Services.Access;
        access.IsBehind = true;
        Assert.Equal("+OK", await node.CallAsync($"AUTH {password}"));
        Assert.StartsWith("-LOADING", await node.CallAsync("GET k"));
        access.Replace(new Dictionary<string, UserRules> { ["default"] = UserEditor.Parse("user default on >right ~* +@all")! });
        access.RecheckSignIns();
        access.IsBehind = false;
        Assert.StartsWith(reply, await node.CallAsync("GET k"));
    }

    /// <summary>Stores the state, compares it with that golden file, and returns what the file has.</summary>
    private KeyState ReadBack(KeyState state, string file)
    {
        Assert.Equal("", Send(One, new() { Stamp = 1, Keys = new(state with { Revision = 1 }, [One, Two]) }));
        string golden = Repository.Text("tests", "fixtures", "key-state-v1", file).ReplaceLineEndings("");
        Assert.Equal(golden, _content.SharedConfig!.Json);
        return SharedDocument.Read(new SharedConfig(golden)).Keys!;
    }

    private static SharedChange Set(long stamp, string words) =>
        new() { Stamp = stamp, User = UserChange.Of(new AccessControl([]), words.Split(' ')[0], words.Split(' ')[1..]) };

    private string Send(Guid sender, SharedChange change)
    {
        var (error, changed) = SharedDocument.Edit(_content, sender, SharedDocument.Encode(change));
        _content = changed ?? _content;
        return error;
    }
}
