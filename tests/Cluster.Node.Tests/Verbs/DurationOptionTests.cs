using System.CommandLine;
using Cluster.Node.Verbs;
using Cluster.Server.Settings;
using Xunit;

namespace Cluster.Node.Tests.Verbs;

public sealed class DurationOptionTests
{
    [Theory]
    [InlineData(null, 60)]
    [InlineData("30", 30)]
    [InlineData("0.5", 0.5)]
    [InlineData(" 500ms ", 0.5)]
    [InlineData("1h30m", 5400)]
    [InlineData("10 minutes", 600)]
    public void A_number_alone_means_seconds_and_each_usual_spelling_works(string? typed, double seconds) =>
        Assert.Equal(seconds, Read(typed).TotalSeconds);

    [Theory]
    [InlineData("soon")]
    [InlineData("0")]
    [InlineData("2d")]
    [InlineData("")]
    public void Anything_else_gets_the_limits(string typed) => Assert.Equal(
        $"--wait: expected a duration from 1ms to 1d, such as 30s or 10m, got '{typed}'",
        Assert.Throws<SettingsException>(() => Read(typed)).Message);

    private static TimeSpan Read(string? typed)
    {
        var option = new DurationOption("--wait", "", TimeSpan.FromMinutes(1))
        {
            Min = TimeSpan.FromMilliseconds(1), Max = TimeSpan.FromDays(1),
        };
        string[] words = typed is null ? [] : ["--wait", typed];
        return option.Read(new Command("verb") { option }.Parse(words));
    }
}
