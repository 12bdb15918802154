using System.Xml.Linq;

namespace Cluster.TestPlan;

/// <summary>The tests that one process runs. They need the same tools, and get no others, so a missing trait fails in every run.</summary>
/// <param name="Needs">Separated by spaces.</param>
internal sealed record Batch(string Project, string Needs, IReadOnlyList<TestMethod> Tests)
{
    /// <summary>Counts the pieces of a batch that was too long, from 0.</summary>
    public int Piece { get; init; }

    public string Name => $"{Project} {Needs}".TrimEnd().Replace(' ', '+') + (Piece == 0 ? "" : $"-{Piece + 1}");

    /// <summary>For <c>dotnet test --settings</c>, because the filter can be longer than a command line.</summary>
    public XElement Settings => new("RunSettings", new XElement("RunConfiguration",
        new XElement("TestCaseFilter", string.Join('|', Tests.Select(test => $"FullyQualifiedName={test.FullName}")))));

    public static IEnumerable<Batch> Of(IEnumerable<TestMethod> tests) => tests
        .GroupBy(test => (test.Project, Needs: string.Join(' ', test.Needs)), (key, group) => new Batch(key.Project, key.Needs, [.. group]))
        .OrderBy(batch => batch.Name, StringComparer.Ordinal);
}
