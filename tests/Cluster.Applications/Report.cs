namespace Cluster.Applications;

/// <summary>The lines that the scenario reads from stdout.</summary>
internal static class Report
{
    public static string ValueOf(int item) => $"item-{item}";

    public static void Line(string kind, string? text) => Console.WriteLine($"{kind} {text?.ReplaceLineEndings(" ")}");

    public static void Delivered(int item) => Line("delivered", $"{item}");

    public static void Expect<T>(string what, T expected, T actual)
    {
        if (!EqualityComparer<T>.Default.Equals(expected, actual)) Line("wrong", $"{what}: {actual} instead of {expected}");
    }
}
