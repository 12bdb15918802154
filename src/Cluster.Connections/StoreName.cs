namespace ClusterConnections;

/// <summary>The name of a SQLite database or a bucket. It is also a file name and a part of URLs.</summary>
internal static class StoreName
{
    public const string Rule = "1 to 64 letters, digits, hyphens or underscores";

    public static bool IsValid(string? name) =>
        name is { Length: > 0 and <= 64 } && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    public static void Check(string name)
    {
        if (!IsValid(name)) throw new ArgumentException($"Expected {Rule}.", nameof(name));
    }
}
