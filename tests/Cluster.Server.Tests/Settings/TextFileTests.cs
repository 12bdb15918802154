using System.Text;
using Cluster.Actors.Peers.Security;
using Cluster.Server.Users;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Settings;

public sealed class TextFileTests
{
    [Fact]
    public void A_file_in_Windows_1252_is_refused_and_changes_no_password()
    {
        using var folder = new TemporaryFolder();
        string path = Path.Combine(folder.Path, "file");
        File.WriteAllText(path, "cluster.resp.password = \"grün\"", Encoding.Latin1);
        Assert.Contains("not valid UTF-8", Assert.Throws<SettingsException>(() => ConfigLayer.FromFile(path)).Message);
        File.WriteAllText(path, "user app on >grün", Encoding.Latin1);
        Assert.Contains("not valid UTF-8", new AclFile(path, new AccessControl([])).Load());
        File.WriteAllText(path, "a-secret-that-is-long-and-grün", Encoding.Latin1);
        var refusal = Assert.Throws<SettingsException>(() => SettingsLoader.Load([], [$"cluster.secret-file={path}"], null));
        Assert.Contains("not valid UTF-8", refusal.Message);
        File.WriteAllText(path, "dbs: [{ path: /data/grün.db }]", Encoding.Latin1);
        Assert.Contains("not valid UTF-8", Assert.Throws<IOException>(() => SqliteConfigReader.ReadFile(path, false)).Message);
    }

    [Theory]
    [InlineData("\r", "us-ascii")]
    [InlineData("\r", "utf-16")]
    [InlineData("\r\n", "utf-8")]
    [InlineData("\n", "utf-16BE")]
    public void A_first_comment_hides_no_later_line(string lineEnd, string encoding)
    {
        using var folder = new TemporaryFolder();
        var access = new AccessControl([]);
        Assert.Null(new AclFile(Write("user default off", "user app on >p"), access).Load());
        Assert.NotNull(access.Authenticate("app"u8, "p"u8));
        Assert.Null(access.Authenticate("default"u8, "any"u8));

        Assert.Equal(["one", "two"], SharedSecrets.WordsOf(File.ReadAllText(Write("one", "# old", "two"))));
        Assert.Equal(2, ConfigLayer.FromFile(Write("a = 1", "b = 2")).Config.GetInt("b"));
        Assert.Throws<SettingsException>(() => ConfigLayer.FromFile(Write("cluster.resp.password = \" \"")));

        string yaml = Write("dbs:", "  - path: /data/$PID.db", "    replica:", "      path: /backup");
        Assert.Equal($"/data/{Environment.ProcessId}.db", SqliteConfigReader.ReadFile(yaml, expandVariables: true).Databases[0].Path);

        string Write(params string[] lines)
        {
            string path = Path.Combine(folder.Path, "file");
            File.WriteAllText(path, string.Join(lineEnd, ["# a comment", .. lines, ""]), Encoding.GetEncoding(encoding));
            return path;
        }
    }
}
