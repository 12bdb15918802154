namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>Columns that are two spaces apart, as Litestream prints them.</summary>
internal static class TextTable
{
    public static void Write(TextWriter to, IReadOnlyList<string[]> rows)
    {
        int[] widths = [.. rows[0].Select((_, column) => rows.Max(row => row[column].Length))];
        foreach (string[] row in rows)
            to.WriteLine(string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd());
    }
}
