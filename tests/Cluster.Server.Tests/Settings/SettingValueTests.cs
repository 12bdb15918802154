using System.Text;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Settings;

public class SettingValueTests
{
    private const string Password = "cluster.resp.password";

    private static readonly string[] Awkward =
        ["#hunter2", "[abc]", "{a=b}", "${x}", "//x", "007", "1e3", "on", "a b", "pä€😀", "a\tb", "#a\n#b", "a\"b\\"];

    private static IEnumerable<char> Printable => Enumerable.Range('!', '~' - ' ').Select(code => (char)code);

    [Fact]
    public void Passwords_of_any_characters_work_by_definition_and_by_file()
    {
        using var folder = new TemporaryFolder();
        foreach (string password in Awkward.Concat(Printable.Select(c => $"{c}x{c}y")))
        {
            byte[] bytes = Encoding.UTF8.GetBytes(password);
            string file = folder.File("a.conf", $"{Password} = {Definition.Quote(password)}");
            Assert.True(Load($"{Password}={password}").Settings.RespPassword.Contain(bytes), password);
            Assert.True(SettingsLoader.Load([file], [], null).Settings.RespPassword.Contain(bytes), password);
        }

        // HOCON cannot express these.
        foreach (string password in (string[])["null", " a ", " "])
            Assert.True(Load($"{Password}={password}").Settings.RespPassword.Contain(Encoding.UTF8.GetBytes(password)));
    }

    [Fact]
    public void Secrets_of_any_characters_work_by_definition_and_by_file()
    {
        using var folder = new TemporaryFolder();
        foreach (string secret in Printable.Select(c => $"{c}0123456789{c}abcdeü").Concat(["[0123456789abcdef]", "a phrase of few words"]))
        {
            byte[] bytes = Encoding.UTF8.GetBytes(secret);
            Assert.True(Load($"cluster.secret={secret}").Settings.Secret.Contain(bytes), secret);
            Assert.True(Load($"cluster.secret-file={folder.File("secret", secret + "\n")}").Settings.Secret.Contain(bytes), secret);
        }
    }

    [Theory]
    [InlineData("cluster.resp.password = #hunter2\n")]
    [InlineData("cluster.resp {\n password = #hunter2\n}")]
    [InlineData("cluster.resp {\n password = #hunter2\n port = 7000\n}")]
    [InlineData("cluster.resp.password = []")]
    [InlineData("cluster.resp.password = \" \"")]
    [InlineData("cluster.resp.password = null")]
    [InlineData("cluster.secret = #0123456789abcdef\n")]
    [InlineData("cluster.secret = \"# 0123456789abcdef\"")]
    public void An_effectively_empty_credential_is_rejected(string hocon)
    {
        using var folder = new TemporaryFolder();
        Assert.Throws<SettingsException>(() => SettingsLoader.Load([folder.File("a.conf", hocon)], [], null));
    }

    [Fact]
    public void Blanks_separate_passwords_except_in_a_list()
    {
        Assert.True(Load($"{Password}=old new").Settings.RespPassword.Contain("new"u8));
        var listed = Load($"{Password}=[\"old new\"]").Settings.RespPassword;
        Assert.True(listed.Contain("old new"u8));
        Assert.False(listed.Contain("new"u8));
    }

    [Fact]
    public void Every_setting_that_is_no_free_text_refuses_nonsense()
    {
        string[] freeText = ["name", "host", "data-dir"];
        var keys = KeyPaths.Of(SettingsLoader.Reference).Where(key => key.StartsWith("cluster.", StringComparison.Ordinal));
        foreach (string key in keys.Where(key => !freeText.Any(key.EndsWith) && SettingsLoader.Reference.GetString(key) != ""))
            Assert.Contains(key, Record.Exception(() => Load($"{key}=bogus"))?.Message);
    }

    [Theory]
    [InlineData("cluster.archive.keep-for=7")]
    [InlineData("cluster.archive.keep-for=604800")]
    [InlineData("cluster.archive.snapshot-interval=24")]
    [InlineData("cluster.replace-after=600")]
    [InlineData("cluster.slots.max-idle=60")]
    public void A_harmful_duration_without_a_unit_is_refused(string definition) =>
        Assert.Contains("with a unit", Assert.Throws<SettingsException>(() => Load(definition)).Message);

    [Theory]
    [InlineData("cluster.write-timeout=5000", 1)]
    [InlineData("cluster.election-timeout=750", 1)]
    [InlineData("cluster.replace-after=600000", 1)]
    [InlineData("cluster.archive.keep-for=604800000", 1)]
    [InlineData("cluster.archive.keep-for=0", 0)]
    [InlineData("cluster.archive.keep-for=7ms", 0)]
    public void A_plausible_duration_is_accepted_and_a_missing_unit_is_a_warning(string definition, int warnings) =>
        Assert.Equal(warnings, Load(definition).Warnings.Length);

    private static LoadedSettings Load(string definition) => SettingsLoader.Load([], [definition], null);
}
