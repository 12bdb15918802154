using System.Text.RegularExpressions;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Daemon.Configuration;

/// <summary>examples/replicate.yml is the reference of the replicator's keys.</summary>
public class SampleConfigTests
{
    [Fact]
    public void The_sample_has_only_known_keys_and_shows_their_defaults()
    {
        var sample = SqliteConfigReader.Read("replicate.yml", Repository.Text("examples", "replicate.yml"), environment: null);
        var least = SqliteConfigReader.Read(
            "replicate.yml", "dbs: [{path: /data/app.db, replica: {url: 'file:///backup/app'}}]", environment: null);

        Assert.Empty(sample.Warnings);
        Assert.Equal(Describe(least), Describe(sample));
    }

    /// <summary>A record prints a list as the name of its type, which differs between an array and a list.</summary>
    private static string Describe(SqliteConfig config) => Regex.Replace(
        $"{config} {config.Databases[0]} {string.Join(' ', config.Databases[0].Options.Levels)}", @"\S+(`1\[\S+|\[\],)", "");
}
