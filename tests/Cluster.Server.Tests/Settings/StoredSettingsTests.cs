using Cluster.Node.Configuration;
using Cluster.Node.Resp;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Xunit;

namespace Cluster.Server.Tests.Settings;

public class StoredSettingsTests
{
    private const string Set = "cluster.defaults=0.5";

    [Fact]
    public void The_set_lies_between_the_reference_and_the_users_settings()
    {
        var settings = Load(Set, "cluster.drain-keeps-copies=off").Settings;
        Assert.Equal((1, Identity.Standalone, true), (settings.Shards, settings.Identity, settings.SharedConfig));
        Assert.False(settings.Get(ReplicationSection.DrainKeepsCopies));
        Assert.Equal((3, Identity.Cluster, false), (Load().Settings.Shards, Load().Settings.Identity, Load().Settings.SharedConfig));
    }

    [Theory]
    [InlineData("cluster.defaults=0.6", "expected \"0.5\"")]
    [InlineData("cluster.resp.first-users=[\"user a on\"]", "needs cluster.defaults")]
    [InlineData("cluster.tls.authority-key=a.key", "needs cluster.tls.authority")]
    [InlineData("cluster.tls.hosts=[db]", "needs cluster.tls.authority-key")]
    public void A_setting_without_effect_is_refused(string definition, string cause) =>
        Assert.Contains(cause, Assert.Throws<SettingsException>(() => Load(definition)).Message);

    [Theory]
    [InlineData(Set)]
    [InlineData("cluster.defaults=\"\"")]
    public void No_value_of_a_nodes_files_overrides_the_clusters(string ownSet)
    {
        var founder = Load(Set);
        var others = OtherValues.For(founder);
        var own = Load([ownSet, "cluster.node-name=odd", .. others.Select(setting => $"{setting.Key}={setting.Value}")]);
        Assert.All(others.Keys, key => Assert.NotEqual(founder.ValueOf(key), own.ValueOf(key)));

        var inForce = StoredSettings.Of(founder).ApplyTo(own);
        Assert.All(SettingScopes.Stored, key => Assert.Equal(founder.ValueOf(key), inForce.ValueOf(key)));
        Assert.Equal("odd", inForce.Settings.NodeName);
        Assert.Null(inForce.Settings.Archive);
    }

    [Fact]
    public void Every_value_reads_back_as_it_was_stored()
    {
        var founder = Load([Set, .. OtherValues.For(Load(Set)).Select(setting => $"{setting.Key}={setting.Value}")]);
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
    public void A_cluster_that_has_formed_without_the_set_does_not_get_it_from_a_node()
    {
        var inForce = StoredSettings.None.ApplyTo(Load(Set, "cluster.fsync=os", "cluster.resp.first-users=[\"user a on\"]"));
        Assert.Equal(("", Identity.Cluster), (inForce.Settings.Defaults, inForce.Settings.Identity));
        Assert.Equal("os", inForce.ValueOf("cluster.fsync"));
    }

    [Fact]
    public void A_restored_cluster_keeps_the_key_and_does_not_use_the_old_archive()
    {
        var original = StoredSettings.Of(Load([Set, .. OtherValues.For(Load(Set)).Select(setting => $"{setting.Key}={setting.Value}")]));
        var restored = original.ForRestoredCluster().ApplyTo(Load());
        Assert.Null(restored.Settings.Archive);
        Assert.Contains(OtherValues.Recipient, restored.ValueOf("cluster.archive.recipients"));
    }

    [Fact]
    public void A_restored_cluster_that_required_TLS_for_HTTP_starts_without_a_certificate()
    {
        var original = StoredSettings.Of(Load(Set)).With(new Dictionary<string, string> { ["cluster.http.require-tls"] = "on" });
        Assert.Equal("auto", original.ForRestoredCluster().ApplyTo(Load()).ValueOf("cluster.http.require-tls"));
    }

    private static LoadedSettings Load(params string[] definitions) => SettingsLoader.Load([], definitions, dataDir: null);
}
