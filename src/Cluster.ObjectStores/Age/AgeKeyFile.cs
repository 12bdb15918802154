using Cluster.Storage.Archive.Age;

namespace Cluster.ObjectStores.Age;

/// <summary>
/// Parses key files in the format of <c>age-keygen</c>: one key per line. Blank lines and lines that start with # are ignored.
/// </summary>
internal static class AgeKeyFile
{
    /// <summary>Requires at least one identity. An error gives the line number, never the line's content.</summary>
    public static IReadOnlyList<AgeIdentity> ParseIdentities(string text) => Parse(text, "identity", AgeIdentity.Parse);

    public static IReadOnlyList<AgeRecipient> ParseRecipients(string text) => Parse(text, "recipient", AgeRecipient.Parse);

    private static List<T> Parse<T>(string text, string what, Func<string, T> parse)
    {
        var keys = new List<T>();
        var number = 0;
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            number++;
            var key = line.Trim();
            if (key.IsEmpty || key[0] == '#')
                continue;
            try
            {
                keys.Add(parse(key.ToString()));
            }
            catch (AgeException)
            {
                throw new AgeException(AgeProblem.Key, FormattableString.Invariant($"line {number} of the key file is not a valid {what}"));
            }
        }

        return keys.Count > 0 ? keys : throw new AgeException(AgeProblem.Key, $"the key file contains no {what}");
    }
}
