namespace Cluster.TestPlan;

/// <summary>The tests beyond the README's command that .ci/run has.</summary>
internal static class CoreTests
{
    /// <param name="lines">Of .ci/core: names of classes without their namespace, or of methods as CLASS.METHOD.</param>
    public static List<TestMethod> Select(IEnumerable<TestMethod> tests, IEnumerable<string> lines)
    {
        var names = lines.Select(line => line.Split('#')[0].Trim()).Where(name => name != "").ToList();
        var core = tests.Where(test => test.IsBeyondReadme && names.Exists(name => IsNamed(test, name))).ToList();
        if (names.Find(name => !core.Exists(test => IsNamed(test, name))) is { } unknown)
            throw new PlanException($"the core names {unknown}, which is no test beyond the README's command");
        return core;
    }

    private static bool IsNamed(TestMethod test, string name) =>
        test.Class.EndsWith("." + name, StringComparison.Ordinal) || test.FullName.EndsWith("." + name, StringComparison.Ordinal);
}
