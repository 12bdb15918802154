using System.Text;

namespace Cluster.Bench.Compare.Report;

/// <summary>A document whose generated parts lie between <c>&lt;!-- bench:NAME --&gt;</c> and <c>&lt;!-- /bench --&gt;</c>.</summary>
internal static class Page
{
    private const int ColumnsMax = 140;
    private const string End = "<!-- /bench -->";

    public static string Replace(string page, string name, string content)
    {
        string begin = $"<!-- bench:{name} -->";
        int start = page.IndexOf(begin, StringComparison.Ordinal);
        int end = start < 0 ? -1 : page.IndexOf("<!-- ", start + begin.Length, StringComparison.Ordinal);
        return end >= 0 && page.AsSpan(end).StartsWith(End)
            ? $"{page[..start]}{begin}\n\n{content}\n\n{page[end..]}"
            : throw new InvalidDataException($"the page lacks {begin} or its {End}");
    }

    /// <summary>Breaks a paragraph into lines of the documents' width.</summary>
    public static string Wrap(string text)
    {
        var lines = new StringBuilder();
        int column = 0;
        foreach (string word in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            bool fits = column + 1 + word.Length <= ColumnsMax;
            if (column > 0) lines.Append(fits ? ' ' : '\n');
            lines.Append(word);
            column = word.Length + (column > 0 && fits ? column + 1 : 0);
        }

        return lines.ToString();
    }
}
