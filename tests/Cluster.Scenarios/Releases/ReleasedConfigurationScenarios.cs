using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;
using Cluster.Node.Configuration;
using Cluster.Scenarios.Harness;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Storage.Archive.Age;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>This build reads the configuration files of each release's source tree and manual.</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public sealed class ReleasedConfigurationScenarios : IDisposable
{
    /// <summary>Defaults of 0.2.0 that 0.3.0 has changed. Its own apply.</summary>
    private static readonly string[] Superseded =
    [
        "cluster.loop-affinity = on",
        "akka.remote.dot-netty.tcp.send-buffer-size = 1MiB",
        "akka.remote.dot-netty.tcp.receive-buffer-size = 1MiB",
    ];

    private readonly Folder _folder = new();

    public static TheoryData<string> Versions => PastRelease.Versions;

    public static TheoryData<string> VersionsWithSet =>
        [.. PastRelease.Compared.Where(release => release.HasSetOfDefaults).Select(release => release.Version)];

    public void Dispose() => _folder.Dispose();

    [Theory, MemberData(nameof(Versions))]
    public void Every_default_of_its_reference_is_unchanged(string version)
    {
        var released = SettingsLoader.Load([PastRelease.Of(version).PathOf("hocon/reference.conf")], [], null);
        Assert.All(released.Warnings, warning => Assert.Contains("cluster.loop-affinity no longer has an effect", warning));
        string[] defaults = [.. Settings(released.AkkaConfig.Root, "").Except(Superseded)];
        Assert.Contains("cluster.resp.port = 7379", defaults);
        Facts.AssertKept(defaults, Settings(SettingsLoader.Load([], [], null).AkkaConfig.Root, ""));
    }

    /// <summary>The keys that the set leaves alone count too, because adding one to it would change a default.</summary>
    [Theory, MemberData(nameof(VersionsWithSet))]
    public void Every_default_under_its_set_is_unchanged(string version)
    {
        var release = PastRelease.Of(version);
        var released = SettingsLoader.Load([release.PathOf("hocon/reference.conf"), release.PathOf("hocon/defaults-0.5.conf")], [], null);
        string[] defaults =
            [.. Settings(released.AkkaConfig.Root, "").Where(line => !line.StartsWith("cluster.defaults =", StringComparison.Ordinal))];
        Assert.Contains("cluster.shards = 1", defaults);
        Facts.AssertKept(defaults, Settings(SettingsLoader.Load([], [Member.RecommendedDefaults], null).AkkaConfig.Root, ""));
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task A_node_serves_with_its_whole_reference(string version)
    {
        using var node = NodeProcess.StartNode(
            new NodeLog("node"), null, null, [], "--config", PastRelease.Of(version).PathOf("hocon/reference.conf"), "--data", _folder.Path,
            "-Dcluster.resp.port=0", "-Dcluster.http.port=0", "-Dakka.remote.dot-netty.tcp.port=0");
        using var client = RespClient.Connect((await node.ReadyAsync()).Resp.Port);
        Assert.True((await client.AnswerAsync("SET", "k", "v")).IsOk);
    }

    /// <summary>They name other hosts and fixed ports, so they are loaded and checked, but no node starts.</summary>
    [Theory, MemberData(nameof(Versions))]
    public void The_settings_of_its_examples_and_deployment_files_are_accepted(string version)
    {
        var release = PastRelease.Of(version);
        Shell.Run(release.PathOf("hocon/three-nodes-tls/make-secrets"), _folder.Path);
        var examples = Directory.GetFiles(release.PathOf("hocon"), "*.conf", SearchOption.AllDirectories);
        Assert.All(examples.Where(file => Path.GetFileName(file) != "reference.conf"), file => Load(Read(file), []));
        Load(Read(release.PathOf("deploy/compose.conf")), Definitions("compose.yaml"));
        Load("", Definitions("deploy/kubernetes.yaml"));
        Load("", Definitions("Dockerfile"));

        string Read(string file) => Regex.Replace(File.ReadAllText(file), "tls/|/run/secrets/cluster-|/etc/cluster/", _folder.Path + "/");

        string[] Definitions(string file)
        {
            string text = Regex.Replace(Read(release.PathOf(file)).Replace("$(SCHEME)", "akka.tcp"), @"\$\(\w+\)", "pod");
            string[] found = [.. Facts.Matches(text, @"(?<=^[^#\n]*-D["", ]*)[a-z][\w.-]+=(\[[^\]]*\]|[^\s""]+)")];
            Assert.NotEmpty(found);
            return [.. found.Select(definition => definition.ReplaceLineEndings(""))];
        }

        void Load(string text, string[] definitions)
        {
            string file = Path.Join(_folder.Path, "cluster.conf");
            File.WriteAllText(file, text);
            Assert.All(SettingsLoader.Load([file], definitions, null).Warnings, warning => Assert.Contains("require a password", warning));
        }
    }

    [Theory, MemberData(nameof(Versions))]
    public void The_SQLite_replicator_knows_the_example_the_keys_and_the_defaults_of_its_manual(string version)
    {
        // After 0.5.0, a sample file with every key at its default has taken the place of the manual's tables.
        string sample = Path.Join(PastRelease.Of(version).PathOf("examples"), "replicate.yml");
        if (File.Exists(sample))
        {
            const string Least = "dbs: [{path: /data/app.db, replica: {url: 'file:///backup/app'}}]";
            Assert.Equal(Describe(Read(Least)), Describe(Read(File.ReadAllText(sample))));
            return;
        }

        string manual = File.ReadAllText(Directory.GetFiles(PastRelease.Of(version).PathOf("docs"), "*.md", SearchOption.AllDirectories)
            .Single(file => Regex.IsMatch(file, "sqlite.configuration.md$")));
        var key = AgeIdentity.Generate();
        File.WriteAllText(Path.Join(_folder.Path, "age.txt"), key.ToSecretText());
        Assert.Single(Read(manual.Split("```")[1]["yaml".Length..].Replace("/secrets", _folder.Path)).Folders);

        var file = JsonNode.Parse($$"""
            {"dbs": [{"path": "/data/app.db", "replica": {"path": "/backup",
             "age-identities": ["{{key.ToSecretText()}}"], "age-recipients": ["{{key.Recipient}}"],
             "age": {"identities": ["{{key.ToSecretText()}}"], "recipients": ["{{key.Recipient}}"]} } }]}
            """)!;
        string defaults = Describe(Read(file.ToJsonString()));
        AddKeys(file, "Top level");
        AddKeys(file["dbs"]![0]!, "A database");
        AddKeys(file["dbs"]![0]!["replica"]!, "A replica");
        Assert.Equal(defaults, Describe(Read(file.ToJsonString())));

        void AddKeys(JsonNode section, string title)
        {
            string[] rows = [.. Facts.Matches(manual.Split($"\n## {title}")[1].Split("\n## ")[0], @"^\| `.*")];
            Assert.NotEmpty(rows);
            // The keys for Azure do not suit a folder, but the top level takes those of every store.
            foreach (string row in rows) AddRow(row.Contains("For `abs`") ? file : section, row.Split('|'));
        }

        static SqliteConfig Read(string text)
        {
            var config = SqliteConfigReader.Read("litestream.yml", text, environment: null);
            Assert.Empty(config.Warnings);
            return config;
        }

        static string Describe(SqliteConfig config) => Regex.Replace(
            $"{config} {config.Databases[0]} {string.Join(' ', config.Databases[0].Options.Levels)}", @"\S+(`1\[\S+|\[\],)", "");
    }

    private static IEnumerable<string> Settings(HoconValue value, string path) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => Settings(item.Value, $"{path}.{item.Key}"))
        : [$"{path[1..]} = {value}"];

    /// <summary>Sets the keys of a table's row to their defaults, or to null. `.b` after `a.x` is short for `a.b`.</summary>
    private static void AddRow(JsonNode section, string[] cells)
    {
        const string Code = @"(?<= `)[^`]+";
        string[] values = [.. Facts.Matches(cells[2], Code)];
        var group = section;
        foreach (var (i, key) in Facts.Matches(cells[1], Code).Index())
        {
            if (key.Split("[].") is [var list, var field])
            {
                section[list] = new JsonArray([.. values.Select(value => new JsonObject { [field] = value })]);
                continue;
            }

            if (key[0] != '.') group = key.Split('.') is [var parent, _] ? section[parent] ??= new JsonObject() : section;
            bool isLiteral = cells[2].TrimEnd().EndsWith('`') && !cells[2].Contains("NAME");
            group[key.Split('.')[^1]] ??= isLiteral ? values.ElementAtOrDefault(i) : null;
        }
    }
}
