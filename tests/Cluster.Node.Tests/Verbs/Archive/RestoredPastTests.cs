using Cluster.Node.Verbs.Archive;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Archive;

public sealed class RestoredPastTests
{
    [Fact]
    public void Each_user_and_setting_that_differs_from_the_newest_is_named_without_a_hash()
    {
        var restored = Of("[]", "same on #1", "gone on #2", "leaked on #3 +get", "wider on #4 +@all");
        var newest = Of("[\"age1new\"]", "same on #1", "added on #5", "leaked on #6 +get", "wider on #4 +get");
        newest.Settings["maxmemory"] = "1000";
        string[] expected =
        [
            "the user added is missing: it was added later", "the user gone is back: it was removed later",
            "the user leaked has its earlier passwords", "the user wider has its earlier rules",
            "cluster.archive.recipients is [], and was later [\"age1new\"], so a new archive is not encrypted",
            "maxmemory is the default, and was later 1000",
        ];
        Assert.Equal(expected, RestoredPast.Between(restored, newest));
        Assert.Empty(RestoredPast.Between(newest, newest));
    }

    private static SharedDocument Of(string recipients, params string[] users) => new()
    {
        Config = StoredSettings.None.With(new Dictionary<string, string> { ["cluster.archive.recipients"] = recipients }),
        Users = users.ToDictionary(line => line.Split(' ')[0], line => $"user {line}"),
    };
}
