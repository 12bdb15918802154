using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Server.Settings;
using Cluster.Sqlite.Daemon.Configuration;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>This build reads the configuration files that the last release has shipped.</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public sealed class ReleasedConfigurationScenarios : IDisposable
{
    private readonly Folder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_node_serves_with_a_copy_of_its_whole_reference()
    {
        using var node = NodeProcess.StartNode(
            new NodeLog("node"), null, null, [], "--config", PastRelease.PathOf("hocon/reference.conf"), "--data", _folder.Path,
            "-Dcluster.resp.port=0", "-Dcluster.http.port=0", "-Dakka.remote.dot-netty.tcp.port=0");
        using var client = RespClient.Connect((await node.ReadyAsync()).Resp.Port);
        Assert.True((await client.AnswerAsync("SET", "k", "v")).IsOk);
    }

    /// <summary>They name other hosts and fixed ports, so they are loaded and checked, but no node starts.</summary>
    [Fact]
    public void The_settings_of_its_examples_and_deployment_files_are_accepted()
    {
        Shell.Run(PastRelease.PathOf("hocon/three-nodes-tls/make-secrets"), _folder.Path);
        string[] examples = Directory.GetFiles(PastRelease.PathOf("hocon"), "*.conf", SearchOption.AllDirectories);
        Assert.NotEmpty(examples);
        Assert.All(examples, file => Load(Read(file), []));
        Load(Read(PastRelease.PathOf("deploy/compose.conf")), DefinitionsIn("compose.yaml"));
        Load("", DefinitionsIn("deploy/kubernetes.yaml"));
    }

    [Fact]
    public void The_SQLite_replicator_knows_each_key_of_its_sample_file()
    {
        string sample = File.ReadAllText(PastRelease.PathOf("examples/replicate.yml"));
        var config = SqliteConfigReader.Read("replicate.yml", sample, environment: null);
        Assert.Empty(config.Warnings);
        Assert.Single(config.Databases);
    }

    private string Read(string file) =>
        Regex.Replace(File.ReadAllText(file), "tls/|/run/secrets/cluster-|/etc/cluster/", _folder.Path + "/");

    /// <summary>The values of -D in a deployment file.</summary>
    private string[] DefinitionsIn(string file)
    {
        string text = Regex.Replace(Read(PastRelease.PathOf(file)).Replace("$(SCHEME)", "akka.tcp"), @"\$\(\w+\)", "pod");
        var found = Regex.Matches(text, @"(?m)(?<=^[^#\n]*-D["", ]*)[a-z][\w.-]+=(\[[^\]]*\]|[^\s""]+)");
        Assert.NotEmpty(found);
        return [.. found.Select(definition => definition.Value.ReplaceLineEndings(""))];
    }

    private void Load(string text, string[] definitions)
    {
        string file = Path.Join(_folder.Path, "cluster.conf");
        File.WriteAllText(file, text);
        SettingsLoader.Load([file], definitions, null);
    }
}
