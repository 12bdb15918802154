using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Cluster.Server.Settings.Hocon;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Settings.Hocon;

public class HoconTests
{
    [Theory]
    [InlineData("", "{}")]
    [InlineData("\ufeffa = 1\r\nb : 2 // c\r\n# d", "{a=1,b=2}")]
    [InlineData("{ \"a\": { \"b\": [1, 2,] }, \"c\": null }", "{a={b=[1,2]},c=NULL}")]
    [InlineData("a.b = 1\na { c = 2 }\na = { d = 3, b = 4 }", "{a={b=4,c=2,d=3}}")]
    [InlineData("a { b = 1 }\na = 2\nc = 3\nc.d = 4", "{a=2,c={d=4}}")]
    [InlineData("a = [1]\na =\n[2\n3] [4]", "{a=[2,3,4]}")]
    [InlineData("a = x  \"y\\u00e4\" \"\"\"\\n\"\"\"", "{a=x  yä \\n}")]
    [InlineData("a { b = /d/${a.c}/e, c = 1 }\na.c = 2", "{a={b=/d/2/e,c=2}}")]
    [InlineData("a = ${b.x}\nb = ${c} \nc.x = [1]\nd = ${a} [2]", "{a=[1],b={x=[1]},c={x=[1]},d=[1,2]}")]
    [InlineData("a.x = 1\nb = ${a}\nb.y = 2\nc = ${a} { z = 3 }", "{a={x=1},b={y=2},c={z=3}}")]
    public void A_document_has_the_meaning_that_the_releases_gave_it(string hocon, string expected) =>
        Assert.Equal(expected, Show(HoconParser.Parse(hocon).Root));

    [Theory]
    [InlineData("}", "closes nothing")]
    [InlineData("a {", "never closed")]
    [InlineData("a = \"x", "not closed")]
    [InlineData("a = \"\"\"x", "never closed")]
    [InlineData("a =", "value is missing")]
    [InlineData("a = #hunter2", "value is missing")]
    [InlineData("a = [1,,2]", "value is missing")]
    [InlineData("a 1", "expected '='")]
    [InlineData("a = 1 b = 2", "needs quotes")]
    [InlineData("a = hunter2!", "needs quotes")]
    [InlineData("a = \"C:\\data\"", "backslash")]
    [InlineData("akka.\"\\\"\" = 1", "contain a quote")]
    [InlineData("a += 1", "'+='")]
    [InlineData("a = ${CLUSTER_NEVER_SET}", "environment")]
    [InlineData("a = ${a}", "itself")]
    [InlineData("a { b = ${a} }", "itself")]
    [InlineData("a = {} {}", "joined")]
    [InlineData("a = [1] x", "joined")]
    [InlineData("include required(\"other\")", "cannot be read")]
    [InlineData("include \".\"", "cannot be read")]
    [InlineData("include other.conf", "expected include")]
    [InlineData("include classpath(\"other\")", "expected include")]
    [InlineData("include file(\"other\"", "expected include")]
    [InlineData("include \"conf.d/*.conf\"", "pattern")]
    public void A_mistake_is_refused_with_file_and_line(string mistake, string cause)
    {
        using var folder = new TemporaryFolder();
        string file = folder.File("a.conf", $"# comment\r\nx = 1\r\n{mistake}\r\ny = 2\r\n");
        string message = Assert.Throws<SettingsException>(() => SettingsLoader.Load([file], [], null)).Message;
        Assert.StartsWith($"{file}: line 3: ", message);
        Assert.Contains(cause, message);
        Assert.DoesNotContain("hunter2", message);
    }

    [Theory]
    [InlineData("cluster.shards = many")]
    [InlineData("cluster.shard = 3")]
    [InlineData("akka.loglevel = verbose")]
    [InlineData("cluster.node-name = alpha;")]
    [InlineData("akka.cluster.seed-nodes = [\"127.0.0.1:4053\"]")]
    public void A_wrong_key_or_value_names_its_line_also_in_UTF16(string setting)
    {
        using var folder = new TemporaryFolder();
        string file = Path.Combine(folder.Path, "a.conf");
        File.WriteAllText(file, $"\r\n{setting}\r\n", Encoding.Unicode);
        Assert.EndsWith("(line 2)", Assert.Throws<SettingsException>(() => SettingsLoader.Load([file], [], null)).Message);
    }

    [Fact]
    public void The_shipped_files_mean_the_same_to_Akka()
    {
        // Each included file is compared by itself.
        var files = Directory.GetFiles(Repository.Path("hocon"), "*.conf", SearchOption.AllDirectories);
        foreach (string text in files.Select(file => string.Join('\n', File.ReadLines(file).Where(line => !line.StartsWith("include ")))))
            Assert.Equal(Show(ConfigurationFactory.ParseString(text).Root), Show(HoconParser.Parse(text).Root));
    }

    [Fact]
    public void Endless_nesting_and_doubling_are_refused()
    {
        string[] documents =
        [
            "a = " + new string('[', 100_000),
            string.Concat(Enumerable.Repeat("a {", 100_000)),
            "k0 = x\n" + string.Concat(Enumerable.Range(0, 60).Select(i => $"k{i + 1} = ${{k{i}}}${{k{i}}}\n")),
            "k0 = x\n" + string.Concat(Enumerable.Range(0, 2000).Select(i => $"k{i + 1}.a = ${{k{i}}}\n")),
        ];
        Assert.All(documents, document => Assert.Throws<FormatException>(() => HoconParser.Parse(document)));
    }

    [Fact]
    public void Random_tokens_are_parsed_or_refused_with_a_line()
    {
        string[] tokens = ["a", "b=", "a.", "=", "{", "}", "[", "]", ",", "\n", " ", "\"", "\"\"\"", "\\", "\\u", "${", "${b}", "#", "\0"];
        tokens = [.. tokens, "${?b}", "${?a.b}", "include "];
        var random = new Random(1);
        for (int i = 0; i < Loops.Of(5000); i++)
        {
            string text = "a=" + string.Concat(random.GetItems(tokens, random.Next(10)));
            var error = Record.Exception(() => Show(HoconParser.Parse(text).Root));
            Assert.True(error is null || (error is FormatException && error.Message.StartsWith("line ")), $"{text}: {error}");
        }
    }

    [Theory]
    [InlineData("a = 1\na = ${?SET}\nb = /${SET}/", "{a=x#\"${y},b=/x#\"${y}/}")]
    [InlineData("a = 1\na = ${?UNSET} # comment\nb = ${a}", "{a=1,b=1}")]
    [InlineData("a.b = 1\na = { b = ${?UNSET}, b = ${?UNSET} }", "{a={b=1}}")]
    [InlineData("c = ${?a.b}\na.b = ${?UNSET}${?UNSET}", "{}")]
    [InlineData("a = [1, ${?UNSET}] ${?UNSET}\nb = x${?UNSET}y", "{a=[1],b=xy}")]
    [InlineData("SET = 1\na = ${SET}\ninclude = 2", "{SET=1,a=1,include=2}")]
    public void A_variable_is_plain_text_and_an_unset_one_leaves_the_earlier_value(string hocon, string expected) =>
        Assert.Equal(expected, Show(HoconParser.Parse(hocon, variable: name => name == "SET" ? "x#\"${y}" : null).Root));

    [Theory]
    [InlineData("password = ${A}", "")]
    [InlineData("secret = x\nsecret = ${?A}", " \n")]
    [InlineData("secret-file = ${A}", "")]
    [InlineData("resp.acl-file = ${A}", "")]
    [InlineData("tls.certificate = ${A}", "")]
    public void An_empty_variable_does_not_disable_authentication(string hocon, string value) =>
        Assert.Contains("is empty", Assert.Throws<FormatException>(() => HoconParser.Parse(hocon, variable: _ => value)).Message);

    [Fact]
    public void Included_files_count_in_their_place_and_a_missing_one_is_a_warning()
    {
        using var folder = new TemporaryFolder();
        Directory.CreateDirectory(Path.Combine(folder.Path, "parts"));
        folder.File("parts/common.conf", "\ufeffcluster { shards = 5, replicas = 5, include required(file(\"names\")) }\r\n");
        folder.File("parts/names.conf", "{ region = east, node-name = ${region}-${cluster.replicas} }");
        var loaded = SettingsLoader.Load([folder.File("a.conf", """
            cluster.shards = 2
            include "parts/common.conf"
            include "absent.conf"
            cluster.replicas = 1
            cluster.resp.port = ${?CLUSTER_NEVER_SET}
            akka.loglevel = ${?CLUSTER_NEVER_SET}
            """)], [], null);
        Assert.Equal((5, "east-1", 7379), (loaded.Settings.Shards, loaded.Settings.NodeName, loaded.Settings.Resp.Port));
        Assert.Contains($"line 3: {folder.Path}/absent.conf is not included", Assert.Single(loaded.Warnings));
    }

    [Theory]
    [InlineData("cluster.shards = many")]
    [InlineData("cluster {")]
    [InlineData("include \"b.conf\"")]
    public void A_mistake_in_an_included_file_names_that_file(string mistake)
    {
        using var folder = new TemporaryFolder();
        string inner = folder.File("b.conf", $"\n{mistake}"), outer = folder.File("a.conf", "include \"b.conf\"");
        Assert.Contains($"line 2 of {inner}", Assert.Throws<SettingsException>(() => SettingsLoader.Load([outer], [], null)).Message);
    }

    private static string Show(HoconValue value) =>
        value.IsObject() ? $"{{{string.Join(',', value.GetObject().Items.Select(item => $"{item.Key}={Show(item.Value)}"))}}}"
        : value.IsString() ? value.GetString() ?? "NULL"
        : $"[{string.Join(',', value.GetArray().Select(Show))}]";
}
