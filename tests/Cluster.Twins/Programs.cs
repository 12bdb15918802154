using Cluster.Twins.Documents;

namespace Cluster.Twins;

/// <param name="Seeds">How many seeds the short run takes.</param>
internal sealed record SeededProgram(string Name, int Seeds, Func<Run, Task> RunAsync);

internal static class Programs
{
    public static readonly SeededProgram[] All =
    [
        new("documents.shop", 2, ShopProgram.RunAsync),
        new("documents.classes", 24, ClassesProgram.RunAsync),
    ];
}
