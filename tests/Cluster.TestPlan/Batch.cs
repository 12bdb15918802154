using System.Xml.Linq;

namespace Cluster.TestPlan;

/// <summary>The tests that one process runs. They need the same tools, and get no others, so a missing trait fails in every run.</summary>
/// <param name="Subject">The project, or one class of scenarios.</param>
/// <param name="Needs">Separated by spaces.</param>
internal sealed record Batch(string Project, string Subject, string Needs, IReadOnlyList<TestMethod> Tests)
{
    private const string Scenarios = "Cluster.Scenarios";

    public string Name => $"{Subject} {Needs}".TrimEnd().Replace(' ', '+');

    /// <summary>For <c>dotnet test --settings</c>, because the filter can be longer than a command line.</summary>
    public XElement Settings => new("RunSettings", new XElement("RunConfiguration",
        new XElement("TestCaseFilter", string.Join('|', Tests.Select(test => $"FullyQualifiedName={test.FullName}")))));

    /// <summary>Whole projects take longest, so they come first. Otherwise a run would end with one of them on an idle machine.</summary>
    public static List<Batch> Of(IEnumerable<TestMethod> tests) =>
    [
        .. from test in tests
        group test by (test.Project, Subject: SubjectOf(test), Needs: string.Join(' ', test.Needs)) into alike
        orderby alike.Key.Project == Scenarios, alike.Key.Subject descending, alike.Key.Needs
        select new Batch(alike.Key.Project, alike.Key.Subject, alike.Key.Needs, [.. alike]),
    ];

    /// <summary>A process runs one scenario at a time, so only several processes of them can share the machine.</summary>
    private static string SubjectOf(TestMethod test) => test.Project == Scenarios ? test.Class : test.Project;
}
