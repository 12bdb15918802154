namespace Cluster.Node.Verbs.Output;

/// <summary>Columns that are two spaces apart, as Litestream prints them.</summary>
internal static class TextTable
{
    public static void Write(TextWriter to, IReadOnlyList<string[]> rows)
    {
        foreach (string line in LinesOf(rows)) to.WriteLine(line);
    }

    public static IEnumerable<string> LinesOf(IReadOnlyList<string[]> rows)
    {
        int[] widths = [.. rows[0].Select((_, column) => rows.Max(row => row[column].Length))];
        return rows.Select(row => string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd());
    }
}
