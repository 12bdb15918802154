namespace Cluster.Server.Resources;

/// <summary>A path or name in a command that people are to copy.</summary>
internal static class ShellWord
{
    public static string Of(string text) =>
        text.All(letter => char.IsLetterOrDigit(letter) || "-_./:~".Contains(letter) || letter == Path.DirectorySeparatorChar) ? text
        : OperatingSystem.IsWindows() ? $"\"{text}\""
        : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
