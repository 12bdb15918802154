using System.Globalization;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Checks an append-only value made of unique <c>client.number;</c> elements:
/// - Every acknowledged element is present, no rejected one is, and none appears twice.
/// - An acknowledged element is at the position in its reply, before all appends that began later.
/// - Every read returns a prefix of the final value.
/// - The elements of one client, which is one connection, keep their order whatever the replies were.
/// </summary>
internal static class ListChecker
{
    public static string Element(int client, int number) => $"{client}.{number};";

    /// <summary>Returns the violation, or null.</summary>
    /// <param name="appends">The appends that were sent, excluding definite rejections.</param>
    public static string? Check(string key, IEnumerable<Operation> appends, IEnumerable<string> reads, string final)
    {
        var known = new Dictionary<string, Operation>();
        foreach (var append in appends) known.Add(append.Argument!, append);
        var seen = new HashSet<string>();
        var lastOf = new Dictionary<int, int>();
        Operation? latest = null; // the latest start so far
        int length = 0;
        string? misplaced = null;
        foreach (string part in final.Split(';', StringSplitOptions.RemoveEmptyEntries))
        {
            string element = part + ";";
            length += element.Length;
            if (!known.TryGetValue(element, out var append)) return $"{key} has {element}, which nobody appended or which was refused";
            if (!seen.Add(element)) return $"{key} has {element} twice";
            int number = int.Parse(part[(part.IndexOf('.', StringComparison.Ordinal) + 1)..]);
            if (lastOf.TryGetValue(append.Client, out int last) && number < last)
                return $"{key} has {element} after {Element(append.Client, last)}";
            lastOf[append.Client] = number;
            if (latest is not null && append.End < latest.Begin) return $"{key} has {append} after {latest}, which was begun later";
            if (append.IsKnown && append.Result != length.ToString(CultureInfo.InvariantCulture))
                misplaced ??= $"{key} was {length} long with {append}";
            if (latest is null || append.Begin > latest.Begin) latest = append;
        }

        if (misplaced is not null) return misplaced;
        foreach (var append in known.Values)
            if (append.IsKnown && !seen.Contains(append.Argument!)) return $"{key} has lost {append.Argument}";
        foreach (string read in reads)
            if (!final.StartsWith(read, StringComparison.Ordinal)) return $"{key} was once {read}, and is {final}";
        return null;
    }
}
