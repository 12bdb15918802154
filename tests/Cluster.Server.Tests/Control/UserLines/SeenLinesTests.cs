using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Cluster.Storage.Levels;
using Xunit;

namespace Cluster.Server.Tests.Control.UserLines;

/// <summary>A node starts again and again with other files, beside the users that its cluster stores.</summary>
public sealed class SeenLinesTests
{
    private const string App = "user app on >a ~app:* +@read (+set ~other) sqlite:shop";

    private TopologyContent _content =
        TopologyContent.Initial(Guid.NewGuid(), 1, 1, [new(Guid.Empty, "a", "", "", "", "")], Features.HighestLevel);

    private SeenLines? _seen;
    private long _stamp;

    private Dictionary<string, string> Stored => SharedDocument.Read(_content.SharedConfig).Users;

    [Fact]
    public void A_changed_password_replaces_the_stored_one_and_leaves_the_rights()
    {
        Command("default", "on >first ~* +@read");
        Start("first");
        Start("second");
        Assert.Equal(Line("user default on >second ~* +@read"), Stored["default"]);
    }

    [Fact]
    public void An_unchanged_password_undoes_no_command_even_after_a_start_without_it()
    {
        Start("first");
        Command("default", "on >later ~* +@all");
        string stored = Stored["default"];
        foreach (string? password in (string?[])["first", null, "first"]) Start(password);
        Assert.Equal(stored, Stored["default"]);
    }

    [Fact]
    public void A_folder_without_hashes_counts_its_lines_as_unchanged()
    {
        Command("app", "on >stored");
        Assert.Empty(Start("first", App).Changes);
    }

    [Fact]
    public void A_changed_line_replaces_the_stored_user_whole()
    {
        Command("app", "on >stored ~* +@all http:admin");
        Start(null, "user app on >stored ~* +@all http:admin", "user other on");
        Start(null, "user other off", App);
        Assert.Equal(Line(App), Assert.Single(Stored).Value);
    }

    [Fact]
    public void An_edit_that_a_node_sees_late_brings_back_no_password_that_a_command_has_replaced()
    {
        Command("default", "on >first ~* +@all");
        Start("first");
        Command("default", "on >third ~* +@all");
        string stored = Stored["default"];
        Assert.Equal(["default"], Start("second").Disputed);
        Assert.Equal(["default"], Start("second").Disputed);
        Assert.Empty(Start("third").Disputed);
        Assert.Equal(stored, Stored["default"]);
    }

    [Fact]
    public void A_first_password_protects_an_open_default()
    {
        Command("default", "on nopass ~* +@all");
        Start(null);
        Start("first");
        Assert.Equal(Line("user default on >first ~* +@all"), Stored["default"]);
    }

    [Fact]
    public void The_open_default_of_an_ACL_file_never_opens_the_stored_one()
    {
        Command("default", "off");
        Start(null, "user default off");
        Start("ignored", "user default on nopass ~* &* +@all");
        Assert.Equal(Line("user default off"), Stored["default"]);
    }

    [Fact]
    public void A_removed_line_deletes_the_user_that_it_described()
    {
        Command("app", App["user app ".Length..]);
        Start(null, App, "user other on");
        Start(null);
        Assert.Contains("app", Stored);
        Start(null, "user other on");
        Assert.Empty(Stored);
    }

    [Fact]
    public void A_removed_line_ends_neither_the_default_user_nor_one_that_a_command_has_changed()
    {
        Command("app", "on >stored");
        Command("default", "off");
        Start(null, App, "user default off");
        Assert.Equal(["app"], Start(null, "user other on").Outliving);
        Assert.Equal(["app", "default"], Stored.Keys.Order());
    }

    [Fact]
    public void The_stored_form_reads()
    {
        var seen = SeenLines.Read("""{"users":{"app":{"hash":"00ff","isInAclFile":true,"hasYielded":false}}}"""u8.ToArray());
        Assert.Equal(new SeenLines.Entry("00ff", IsInAclFile: true, HasYielded: false), seen.Users["app"]);
    }

    private static string Line(string text) => UserEditor.Parse(text)!.ToString();

    /// <param name="file">The lines of the ACL file. Without any, the node has no such file.</param>
    private SeenLines.Plan Start(string? password, params string[] file)
    {
        var access = new AccessControl(password is null ? [] : [UserRules.HashOf(System.Text.Encoding.UTF8.GetBytes(password))]);
        access.Replace(file.Select(line => UserEditor.Parse(line)!).ToDictionary(user => user.Name));
        var lines = UserLine.AllOf([], access);
        var plan = (_seen ?? SeenLines.Of(lines)).PlanFor(lines, Stored, hasAclFile: file is not []);
        plan.Changes.ForEach(Commit);
        _seen = SeenLines.Read(plan.Next.ToBytes());
        return plan;
    }

    private void Command(string name, string rules) =>
        Commit(new SharedChange { User = UserChange.Of(new AccessControl([]), name, ["reset", .. rules.Split(' ')]) });

    private void Commit(SharedChange change)
    {
        var (error, changed) = SharedDocument.Edit(_content, Guid.Empty, SharedDocument.Encode(change with { Stamp = ++_stamp }));
        Assert.Equal("", error);
        _content = changed!;
    }
}
