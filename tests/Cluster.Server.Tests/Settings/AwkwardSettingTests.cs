using Cluster.Node.Tests.Support;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Settings;

public class AwkwardSettingTests
{
    [Theory]
    [InlineData("akka.stdout-loglevel=[INFO]")]
    [InlineData("akka.actor=1")]
    [InlineData("akka.actor.provider=local")]
    [InlineData("akka.actor.serialize-messages=on")]
    [InlineData("akka.actor.default-dispatcher.throughput=many")]
    [InlineData("akka.remote.default-remote-dispatcher.throughput=many")]
    [InlineData("akka.actor.default-dispatcher.executor=fast")]
    [InlineData("akka.loggers=[Serilog]")]
    [InlineData("akka.cluster.log-info=maybe")]
    [InlineData("akka.cluster.gossip-interval=0s")]
    [InlineData("akka.cluster.gossip-interval=1sec")]
    [InlineData("akka.cluster.use-dispatcher=mine")]
    [InlineData("akka.cluster.failure-detector.threshold=8,5")]
    [InlineData("akka.remote.enabled-transports=[]")]
    [InlineData("akka.remote.dot-netty.tcp.send-buffer-size=1mb")]
    [InlineData("akka.cluster.failure-detector.implementation-class=Akka.Actor.Props")]
    [InlineData("akka.persistence.journal-plugin-fallback.replay-filter.window-size=0")]
    [InlineData("akka.persistence.journal.auto-start-journals=[mine]")]
    [InlineData("akka.coordinated-shutdown.phases.service-stop.depends-on=[cluster-leave]")]
    [InlineData("akka.cluster.app-version=1.x.y.z")]
    [InlineData("akka.cluster.role.a.min-nr-of-members=x")]
    [InlineData("akka.coordinated-shutdown.phases.service-stop.timeout=x")]
    [InlineData("akka.actor.deployment.a.router=x")]
    [InlineData("akka.actor.serializers.x=System.String")]
    [InlineData("akka.remote.dot-netty.tcp.batching.enabled=yes")]
    [InlineData("akka.actor.internal-dispatcher.dedicated-thread-pool.thread-count=auto")]
    [InlineData("akka.actor.serialization-identifiers.\"Akka.Serialization.DefaultJsonSerializer, Akka\"=1")]
    public void A_value_that_Akka_would_fail_on_or_misread_gets_a_warning_and_its_default(string definition)
    {
        string key = definition.Split('=')[0];
        var loaded = SettingsLoader.Load([], [definition, "akka.cluster.seed-node-timeout=7s"], null);
        Assert.Contains(loaded.Warnings, warning => warning.StartsWith($"-D {key}: expected ") && warning.EndsWith("is ignored"));
        Assert.Equal(Load("cluster.shards=3").AkkaConfig.GetValue(key)?.ToString(), loaded.AkkaConfig.GetValue(key)?.ToString());
        Assert.Equal("7s", loaded.AkkaConfig.GetString("akka.cluster.seed-node-timeout"));
    }

    [Theory]
    [InlineData("akka.remote.untrusted-mode=yes")]
    [InlineData("akka.remote.dot-netty.tcp.public-port=x")]
    [InlineData("akka.loglevel=verbose")]
    [InlineData("cluster.write-timeout=5,000")]
    [InlineData("cluster.write-timeout=NaN")]
    [InlineData("cluster.wal-keep-bytes=16777217TiB")]
    public void A_wrong_value_that_no_default_can_replace_is_refused_by_key(string definition) =>
        Assert.StartsWith($"-D {definition.Split('=')[0]}: expected ", Assert.Throws<SettingsException>(() => Load(definition)).Message);

    [Theory]
    [InlineData("akka.loglevel=warn", "WARNING")]
    [InlineData("akka.log-dead-letters=5", "5")]
    [InlineData("akka.cluster.allow-weakly-up-members=0s", "off")]
    [InlineData("akka.remote.log-frame-size-exceeding=1MiB", "1MiB")]
    [InlineData("akka.remote.dot-netty.tcp.transport-class=Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote", "Cluster.")]
    [InlineData("akka.actor.serializers.json=Akka.Serialization.DefaultJsonSerializer, Akka", "Cluster.")]
    public void Another_spelling_reaches_Akka_in_a_form_that_it_reads(string definition, string start) =>
        Assert.StartsWith(start, Load(definition).AkkaConfig.GetString(definition.Split('=')[0]));

    [Fact]
    public void A_thread_count_sizes_the_fork_join_executor()
    {
        const string executor = "akka.actor.default-dispatcher.fork-join-executor";
        var config = Load($"{executor}.dedicated-thread-pool.thread-count=5").AkkaConfig.GetConfig(executor);
        Assert.Equal((5, 5), (config.GetInt("parallelism-min"), config.GetInt("parallelism-max")));
    }

    [Fact]
    public void Every_default_of_Akka_passes_the_rules()
    {
        var all = SettingsLoader.Reference.WithFallback(AkkaKeys.Defaults);
        var reader = new SettingsReader(all, []);
        Assert.All(KeyPaths.Of(AkkaKeys.Defaults), new AkkaRules(reader).Check);
        Assert.Empty(reader.Warnings);
    }

    [Fact]
    public void Every_setting_takes_or_refuses_every_awkward_value_in_one_line()
    {
        string[] values = ["", "null", "-1", "NaN", "99999999999999999999d", "[]", "[[a]]", "{}", "{a=1}", "a\nb", "a\0b", "a,b,=", "\""];
        foreach (string key in KeyPaths.Of(SettingsLoader.Reference))
            foreach (string value in values)
            {
                var error = Record.Exception(() => Load($"{key}={value}"));
                Assert.True(error is null || (error is SettingsException && !error.Message.Any(char.IsControl)), $"{key}={value}: {error}");
            }
    }

    [Fact]
    public void A_path_with_control_characters_is_refused_unless_it_exists()
    {
        foreach (string key in PathRules.Keys)
            Assert.Contains("backslash", Assert.Throws<SettingsException>(() => Load($"{key}=\"C:\\temp\\new\"")).Message);

        using var folder = new TemporaryFolder();
        string existing = Directory.CreateDirectory(Path.Combine(folder.Path, "C:\temp\new")).FullName;
        var loaded = Load($"cluster.data-dir={existing}");
        Assert.StartsWith(existing, loaded.AkkaConfig.GetString("cluster.persistence.journal.folder"));
        Assert.Single(loaded.Warnings);
    }

    [Fact]
    public void A_tilde_that_no_shell_expanded_gets_a_warning() =>
        Assert.Contains(Load("cluster.data-dir=~/data").Warnings, warning => warning.StartsWith("cluster.data-dir names a folder '~'"));

    [Theory, Trait("Tier", "2")]
    [InlineData("efd4fd4")]
    [InlineData("fb15458")]
    public async Task A_node_runs_on_all_settings_of_a_release(string release)
    {
        string file = Repository.Path("tests", "fixtures", "configuration", release + ".conf");
        Assert.Empty(SettingsLoader.Load([file], [], null).Warnings);
        using var folder = new TemporaryFolder();
        using var node = NodeProcess.Start("node", "--config", file, "--data", folder.Path,
            "-D", "cluster.resp.port=0", "-D", "cluster.http.port=0", "-D", "akka.remote.dot-netty.tcp.port=0");
        using var http = new HttpClient();
        Assert.Contains("maxBytes", await http.GetStringAsync($"http://{(await node.ReadyAsync()).Http}/api/slots?view=history"));
    }

    [Fact]
    public async Task A_setting_that_only_Akka_finds_wrong_ends_the_start_without_a_stack_trace()
    {
        using var folder = new TemporaryFolder();
        using var node =
            NodeProcess.StartNode(folder.Path, "akka.actor.serializers.mine=Akka.Serialization.SerializerWithStringManifest, Akka");
        Assert.Equal(2, await node.ExitCodeAsync());
        Assert.Contains("check the akka.* settings", node.ErrorText);
        Assert.DoesNotContain("   at ", node.ErrorText);
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_logged_configuration_holds_no_credential()
    {
        using var folder = new TemporaryFolder();
        string[] keys =
        [
            "cluster.secret", "cluster.resp.password", "cluster.archive.access-key", "cluster.archive.secret-key",
            "akka.remote.dot-netty.tcp.ssl.certificate.password",
        ];
        using var node = NodeProcess.StartNode(
            folder.Path, ["akka.log-config-on-start=on", .. keys.Select(key => $"{key}=\"hunter2-0123456789\"")]);
        await node.ReadyAsync();
        node.Send(Signal.Terminate);
        Assert.Equal(0, await node.ExitCodeAsync());
        Assert.Contains("secret-key", node.ErrorText);
        Assert.DoesNotContain("hunter2", node.ErrorText);
    }

    [Theory]
    [InlineData("hunter#2", "begins a comment")]
    [InlineData("hunter//2", "begins a comment")]
    [InlineData("\"hunter2\";", "includes the semicolon")]
    [InlineData("'hunter2' # note", "includes its quotes")]
    [InlineData("\u201chunter2\u201d", "includes its quotes")]
    public void A_value_that_is_probably_misread_gets_a_warning_with_its_line_and_without_its_text(string value, string reading)
    {
        string warning = Assert.Single(LoadFile($"\ncluster.resp.password = {value}\n").Warnings);
        Assert.Matches($@"node\.conf: the value of cluster\.resp\.password .*{reading}.* \(line 2\)", warning);
        Assert.DoesNotContain("hunter", warning);
    }

    [Theory]
    [InlineData("cluster.resp.password = hunter2 # note")]
    [InlineData("cluster.resp.password = \"'hunter#2'\"# note")]
    [InlineData("cluster.resp.password = hunter's")]
    [InlineData("\ufeffcluster.region = a\r\n\ufeffcluster.node-name = b\r\n")]
    [InlineData("akka.actor.serialization-bindings { \"System.Uri, System.Private.Uri\" = bytes }")]
    public void A_file_that_reads_as_it_looks_gets_no_warning(string text) => Assert.Empty(LoadFile(text).Warnings);

    [Theory]
    [InlineData("node-name = a", "did you mean cluster.node-name?")]
    [InlineData("a\0=\01\0", "UTF-16")]
    [InlineData("\0a\0=\01", "UTF-16")]
    public void A_refused_file_names_the_cause(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<SettingsException>(() => LoadFile(text)).Message);

    private static LoadedSettings LoadFile(string text)
    {
        using var folder = new TemporaryFolder();
        return SettingsLoader.Load([folder.File("node.conf", text)], [], null);
    }

    private static LoadedSettings Load(string definition) => SettingsLoader.Load([], [definition], null);
}
