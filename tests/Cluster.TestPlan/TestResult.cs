using System.Globalization;
using System.Xml.Linq;

namespace Cluster.TestPlan;

/// <summary>The outcome of a fact, or of one row of a theory.</summary>
/// <param name="Seconds">Includes the time before it in which no test ran, because a fixture starts then.</param>
internal sealed record TestResult(string Class, string Method, string Outcome, double Seconds)
{
    private static readonly XNamespace Schema = "http://microsoft.com/schemas/VisualStudio/TeamTest/2010";

    public string FullName => $"{Class}.{Method}";

    /// <summary>Reads the file of the logger <c>trx</c>.</summary>
    public static List<TestResult> Parse(XDocument trx)
    {
        var methods = trx.Descendants(Schema + "UnitTest")
            .ToDictionary(test => test.Attribute("id")!.Value, test => test.Element(Schema + "TestMethod")!);
        var idleSince = (DateTimeOffset)trx.Descendants(Schema + "Times").Single().Attribute("start")!;
        List<TestResult> results = [];
        foreach (var result in trx.Descendants(Schema + "UnitTestResult").OrderBy(StartOf))
        {
            var method = methods[result.Attribute("testId")!.Value];
            double wait = Math.Max(0, (StartOf(result) - idleSince).TotalSeconds);
            if (EndOf(result) > idleSince) idleSince = EndOf(result);
            results.Add(new(
                method.Attribute("className")!.Value, method.Attribute("name")!.Value.Split('(')[0],
                result.Attribute("outcome")!.Value, wait + DurationOf(result).TotalSeconds));
        }

        return results;
    }

    private static TimeSpan DurationOf(XElement result) =>
        TimeSpan.Parse(result.Attribute("duration")?.Value ?? "0", CultureInfo.InvariantCulture);

    private static DateTimeOffset EndOf(XElement result) => (DateTimeOffset)result.Attribute("endTime")!;

    private static DateTimeOffset StartOf(XElement result) => EndOf(result) - DurationOf(result);
}
