using System.Text.RegularExpressions;

namespace Cluster.Twins.Tests;

/// <summary>Where a release's manual promises another result than the reference gives. Such a result must stay.</summary>
internal static class Promises
{
    /// <summary>A pattern for the program and the text of a step, and the manual's words.</summary>
    private static readonly (string Steps, string Page, string Words)[] All =
    [
        (@"^ef\.requests .* after the pool got \[[^\]]*CREATE TEMP",
            "docs/sqlite/dotnet.md", "and so does returning its context to EF Core's pool"),
        (@"^ef\.requests .* after the pool got \[[^\]]*foreign_keys",
            "docs/sqlite/dotnet.md", "each new connection has its integrity checks"),
    ];

    public static bool Covers(Build release, Step step) => All.Any(promise =>
        Regex.IsMatch($"{step.Round.Program} {step.Text}", promise.Steps) && TextOf(release, promise.Page).Contains(promise.Words));

    private static string TextOf(Build release, string page) =>
        Path.Join(release.Root, page) is var file && File.Exists(file) ? Regex.Replace(File.ReadAllText(file), @"\s+", " ") : "";
}
