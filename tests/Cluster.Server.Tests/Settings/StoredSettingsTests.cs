using Cluster.Replication;
using Xunit;

namespace Cluster.Server.Tests.Settings;

public class StoredSettingsTests
{
    [Fact]
    public void A_new_cluster_is_one_Redis_whose_reads_depend_on_no_clock()
    {
        var settings = Load().Settings;
        Assert.Equal((1, Identity.Standalone, ReadMode.Quorum), (settings.Shards, settings.Identity, settings.Reads));
        Assert.Equal("cluster", Load("cluster.routing=redirect").ValueOf("cluster.identity"));
    }

    [Fact]
    public void A_stored_auto_asks_a_majority_and_retired_keys_are_written_back()
    {
        var stored = StoredSettings.Of(Load()).With(Values(("cluster.reads", "auto"), ("cluster.shared-config", "on")));
        var inForce = stored.ApplyTo(Load());
        Assert.Equal(ReadMode.Quorum, inForce.Settings.Reads);
        Assert.Empty(inForce.Warnings);
        var next = stored.With(Values(("cluster.fsync", "os"))).Values;
        Assert.Equal(("0.5", "on"), (next["cluster.defaults"], next["cluster.shared-config"]));
    }

    [Theory]
    [InlineData("cluster.defaults=0.5", false)]
    [InlineData("cluster.shared-config=on", false)]
    [InlineData("cluster.shared-config=off", true)]
    [InlineData("cluster.http.anonymous-writes=on", true)]
    public void A_retired_key_gets_a_warning_if_it_asks_for_what_no_longer_holds(string definition, bool warns) =>
        Assert.Equal(warns, Load(definition).Warnings.Any(warning => warning.EndsWith("no longer has an effect")));

    [Theory]
    [InlineData("cluster.tls.authority-key=a.key", "needs cluster.tls.authority")]
    [InlineData("cluster.tls.hosts=[db]", "needs cluster.tls.authority-key")]
    public void A_setting_without_effect_is_refused(string definition, string cause) =>
        Assert.Contains(cause, Assert.Throws<SettingsException>(() => Load(definition)).Message);

    [Fact]
    public void No_value_of_a_nodes_files_overrides_the_clusters()
    {
        var founder = Load();
        var others = OtherValues.For(founder);
        var own = Load(["cluster.node-name=odd", .. others.Select(setting => $"{setting.Key}={setting.Value}")]);
        Assert.All(others.Keys, key => Assert.NotEqual(founder.ValueOf(key), own.ValueOf(key)));

        var inForce = StoredSettings.Of(founder).ApplyTo(own);
        Assert.All(SettingScopes.Stored, key => Assert.Equal(founder.ValueOf(key), inForce.ValueOf(key)));
        Assert.Equal("odd", inForce.Settings.NodeName);
        Assert.Null(inForce.Settings.Archive);
    }

    [Fact]
    public void Every_value_reads_back_as_it_was_stored()
    {
        var founder = Load([.. OtherValues.For(Load()).Select(setting => $"{setting.Key}={setting.Value}")]);
        var inForce = StoredSettings.Of(founder).ApplyTo(Load());
        Assert.All(SettingScopes.Stored, key => Assert.Equal(founder.ValueOf(key), inForce.ValueOf(key)));
    }

    [Theory]
    [InlineData("archive.rpo-target", "1000ms", "1 second")]
    [InlineData("archive.rpo-target", "1.0005s", "1000500micros")]
    [InlineData("maxmemory", "1024MiB", "1g")]
    [InlineData("archive.compress", "true", "on")]
    [InlineData("sqlite.databases", "[a, b]", "[\"b\",\"a\"]")]
    [InlineData("resp.notify-keyspace-events", "KEA", "AKE")]
    public void Two_spellings_of_a_value_are_equal_and_read_back(string name, string one, string other)
    {
        string key = SettingScopes.Prefix + name;
        string value = Load($"{key}={one}").ValueOf(key);
        Assert.Equal(value, Load($"{key}={other}").ValueOf(key));
        Assert.Equal(value, Load($"{key}={value}").ValueOf(key));
    }

    [Fact]
    public void A_cluster_that_stores_nothing_follows_its_files_and_keeps_three_earlier_defaults()
    {
        string[] keys = ["cluster.identity", "cluster.archive.layered-snapshots", "cluster.http.require-credentials", "cluster.fsync"];
        Assert.Equal(["cluster", "off", "off", "os"], keys.Select(StoredSettings.None.ApplyTo(Load("cluster.fsync=os")).ValueOf));
        var own = Load("cluster.identity=standalone", "cluster.archive.layered-snapshots=on", "cluster.http.require-credentials=on");
        Assert.Equal(["standalone", "on", "on", "always"], keys.Select(StoredSettings.None.ApplyTo(own).ValueOf));
    }

    [Fact]
    public void A_single_stored_value_wins_and_the_files_decide_the_rest()
    {
        var stored = StoredSettings.None.With(Values(("cluster.down-after", "7s")));
        var inForce = stored.ApplyTo(Load("cluster.down-after=9s", "cluster.fsync=os"));
        Assert.Equal(("7s", "os"), (inForce.ValueOf("cluster.down-after"), inForce.ValueOf("cluster.fsync")));
        Assert.False(stored.AreKept);
    }

    [Fact]
    public void A_restored_cluster_keeps_the_key_and_does_not_use_the_old_archive()
    {
        var original = StoredSettings.Of(Load([.. OtherValues.For(Load()).Select(setting => $"{setting.Key}={setting.Value}")]));
        var restored = original.ForRestoredCluster().ApplyTo(Load());
        Assert.Null(restored.Settings.Archive);
        Assert.Contains(OtherValues.Recipient, restored.ValueOf("cluster.archive.recipients"));
    }

    [Fact]
    public void A_restored_cluster_that_required_TLS_for_HTTP_starts_without_a_certificate()
    {
        var original = StoredSettings.Of(Load()).With(new Dictionary<string, string> { ["cluster.http.require-tls"] = "on" });
        Assert.Equal("auto", original.ForRestoredCluster().ApplyTo(Load()).ValueOf("cluster.http.require-tls"));
    }

    private static Dictionary<string, string> Values(params (string Key, string Value)[] pairs) => pairs.ToDictionary();

    private static LoadedSettings Load(params string[] definitions) => SettingsLoader.Load([], definitions, dataDir: null);
}
