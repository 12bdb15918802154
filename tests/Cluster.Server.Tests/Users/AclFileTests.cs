using System.Text;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Redis.Config;
using Cluster.Server.Tests.Support;
using Cluster.Server.Users;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Users;

public sealed class AclFileTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly AccessControl _access = new([UserRules.HashOf("master"u8)]);
    private readonly AclFile _file;

    public AclFileTests() => _file = new AclFile(Path.Combine(_folder.Path, "users.acl"), _access);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void A_file_with_a_byte_order_mark_and_CRLF_loads(string encoding)
    {
        File.WriteAllText(_file.Path, "user app on >pä +@all\r\n\r\n# a comment\r\nuser\tother on >q\r\n", Encoding.GetEncoding(encoding));
        Assert.Null(_file.Load());
        Assert.NotNull(_access.Authenticate("app"u8, "pä"u8));
        Assert.NotNull(_access.Authenticate("other"u8, "q"u8));
        Assert.Null(_access.Authenticate("default"u8, "any"u8));
        Assert.NotNull(_access.Authenticate("default"u8, "master"u8));
    }

    [Theory]
    [InlineData("user b on\nuser c +nothing", ":2: '+nothing': Unknown command or category name in ACL")]
    [InlineData("user b on\n\nuser b off", ":3: Duplicate user 'b' found")]
    [InlineData("#\0 \0a\0", ":1: the file is neither UTF-8 nor UTF-16 with a byte order mark")]
    [InlineData("user b >two words", ":1: rule 2: Syntax error")]
    [InlineData("user b >p on alldogs", ":1: 'alldogs': Syntax error")]
    [InlineData("user b on http:veiw", ":1: 'http:veiw': Syntax error")]
    [InlineData("user b -config|sett", ":1: '-config|sett': Unknown command or category name in ACL")]
    [InlineData("user b on >p\u00a0+@all",
        ":1: it has a no-break space or the like; use a plain space, or give such a password by its hash")]
    [InlineData("b on", ":1: expected `user NAME RULE ...`")]
    [InlineData("", ": there is no user in it")]
    public void A_bad_file_is_named_with_its_line_and_leaves_the_users(string text, string problem)
    {
        File.WriteAllText(_file.Path, "user a on nopass");
        Assert.Null(_file.Load());
        File.WriteAllText(_file.Path, text);
        Assert.Equal(_file.Path + problem, _file.Load(onlyIfChanged: true));
        Assert.Equal(["a", "default"], _access.All.Select(user => user.Name));
    }

    [Fact]
    public void Rules_on_commands_that_only_Redis_or_Valkey_have_load_and_are_kept()
    {
        const string Rules = "-cluster|reset +cluster|getkeysinslot -module|load +commandlog|get +vadd +json.get -@search";
        File.WriteAllText(_file.Path, "user app on " + Rules);
        Assert.Null(_file.Load());
        Assert.EndsWith(Rules, _access.Find("app"u8)!.Rules.ToString());
    }

    [Fact]
    public void The_lines_of_ACL_LIST_load_as_the_same_users()
    {
        _access.Set("app", ["on", ">secret", "~a", "(+get ~b)", "http:view", "bucket:B*"]);
        string[] listed = [.. _access.All.Select(user => user.ToString())];
        File.WriteAllLines(_file.Path, listed);
        _access.Set("later", []);
        Assert.Null(_file.Load());
        Assert.Equal(listed, _access.All.Select(user => user.ToString()));
    }

    [Fact]
    public async Task A_change_of_the_file_reaches_open_connections()
    {
        await using var node = new OneNode();
        var port = new ConfigFollower(node.Services, NullLogger.Instance);
        Assert.Throws<SettingsException>(
            () => AclFileWatch.Start(_file.Path, node.Services.Access, port.CloseRevoked, NullLogger.Instance));
        File.WriteAllText(_file.Path, "user stays on nopass +ping\nuser goes on nopass");
        using var watch = AclFileWatch.Start(_file.Path, node.Services.Access, port.CloseRevoked, NullLogger.Instance);
        var (stays, goes) = (node.Connect(), node.Connect());
        await stays.CallAsync("AUTH", "stays", "");
        await goes.CallAsync("AUTH", "goes", "");
        File.WriteAllText(_file.Path, "user stays on nopass +echo");
        await goes.Ended;
        Assert.Equal("$1|x", await stays.CallAsync("ECHO", "x"));
        Assert.StartsWith("-NOPERM", await stays.CallAsync("PING"));
    }
}
