using System.Diagnostics;
using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>Skipped where a shell command fails. CLUSTER_TESTS_MUST_NOT_SKIP=1 makes it fail instead.</summary>
internal sealed class ProbedFactAttribute : FactAttribute
{
    public ProbedFactAttribute(string probe, string needs)
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_TESTS_MUST_NOT_SKIP") == "1") return;
        using var shell = Process.Start("bash", ["-c", $"({probe}) >/dev/null 2>&1"]);
        shell.WaitForExit();
        if (shell.ExitCode != 0) Skip = $"needs {needs}";
    }
}
