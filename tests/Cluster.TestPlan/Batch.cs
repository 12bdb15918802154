using System.Xml.Linq;

namespace Cluster.TestPlan;

/// <summary>The tests that one process runs. They need the same tools, and get no others, so a missing trait fails in every run.</summary>
/// <param name="Needs">Separated by spaces.</param>
internal sealed record Batch(string Project, string Needs, IReadOnlyList<TestMethod> Tests)
{
    /// <summary>Scenarios run one at a time, so only several processes of them can share the machine.</summary>
    private const int ScenarioClassesMax = 6;

    /// <summary>Counts the batches with the same project and tools, from 0.</summary>
    public int Piece { get; init; }

    public string Name => $"{Project} {Needs}".TrimEnd().Replace(' ', '+') + (Piece == 0 ? "" : $"-{Piece + 1}");

    /// <summary>For <c>dotnet test --settings</c>, because the filter can be longer than a command line.</summary>
    public XElement Settings => new("RunSettings", new XElement("RunConfiguration",
        new XElement("TestCaseFilter", string.Join('|', Tests.Select(test => $"FullyQualifiedName={test.FullName}")))));

    public static List<Batch> Of(IEnumerable<TestMethod> tests) =>
    [
        .. from test in tests
        group test by (test.Project, Needs: string.Join(' ', test.Needs)) into alike
        let classes = alike.GroupBy(test => test.Class).OrderBy(one => one.Key, StringComparer.Ordinal).ToList()
        let size = alike.Key.Project == "Cluster.Scenarios" ? ScenarioClassesMax : classes.Count
        from piece in classes.Chunk(size).Index()
        select new Batch(alike.Key.Project, alike.Key.Needs, [.. piece.Item.SelectMany(one => one)]) { Piece = piece.Index } into batch
        orderby batch.Project, batch.Needs, batch.Piece
        select batch,
    ];
}
