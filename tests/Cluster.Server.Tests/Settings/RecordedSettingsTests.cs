using Cluster.Node.Configuration;
using Cluster.Server.Api.Overview;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Settings;

/// <summary>Compares with what the loader did before there was a table of settings. A later setting needs no line there.</summary>
[Trait("Platform", "Linux")]
public class RecordedSettingsTests
{
    private static readonly string Record = Repository.Text("tests", "fixtures", "settings-v1", "outcomes.tsv");

    [Fact]
    public void Without_a_definition_every_setting_resolves_as_recorded() => Compare("field", SettingOutcome.OfField);

    [Fact]
    public void Every_key_has_its_recorded_scope() => Compare("scope", SettingOutcome.OfScope);

    [Fact]
    public void Every_definition_gives_its_recorded_values_warnings_or_error()
    {
        var fields = Record.Split('\t', ' ', '=').ToHashSet();
        Compare("load", definitions => SettingOutcome.OfDefinitions(definitions.Split(" -D "), fields));
    }

    [Fact]
    public void A_diagnosis_shows_the_switches_and_numbers_of_the_node_under_their_recorded_names()
    {
        var figures = SettingFigures.Of(SettingsLoader.Load([], [], null).Settings);
        var recorded = Lines("field").Where(line => !line.Given.Contains('.')
            && (bool.TryParse(line.Outcome, out _) || line.Outcome is [>= '0' and <= '9', ..]));
        Assert.All(recorded, line => Assert.Equal(line.Outcome, figures[line.Given]));
    }

    private static void Compare(string kind, Func<string, string> outcomeOf)
    {
        Assert.InRange(Lines(kind).Count(), 100, int.MaxValue);
        Assert.All(Lines(kind), line => Assert.Equal(line.Outcome, outcomeOf(line.Given)));
    }

    private static IEnumerable<(string Given, string Outcome)> Lines(string kind) =>
        Record.Split('\n').Select(line => line.Split('\t')).Where(line => line[0] == kind).Select(line => (line[1], line[2]));
}
