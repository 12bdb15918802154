using System.Text;
using System.Text.RegularExpressions;

namespace Cluster.Node.Tests.Support.Reference;

/// <summary>Builds the Markdown of a generated page, in lines of at most 140 columns.</summary>
internal sealed partial class ReferencePage
{
    public const string UpdateCommand = ".ci/reference";

    private const int ColumnsMax = 140;

    private readonly StringBuilder _text = new();
    private bool _isInList;

    public ReferencePage(string title, string introduction) =>
        _text.Append($"# {title}\n\n<!-- {UpdateCommand} writes this page from the code. -->\n\n{introduction.ReplaceLineEndings("\n")}\n");

    public void Heading(string text, int level = 2) => Paragraph($"{new string('#', level)} {text}");

    public void Paragraph(string text)
    {
        _text.Append('\n');
        _isInList = false;
        Wrap(text, "", "");
    }

    /// <param name="description">Plain text. A path of the manual becomes a link.</param>
    public void Item(string term, string description)
    {
        if (!_isInList) _text.Append('\n');
        _isInList = true;
        Wrap($"`{term}` {ToMarkdown(description)}", "- ", "  ");
    }

    public static string ToMarkdown(string plain)
    {
        string escaped = MarkupOutsideCode().Replace(plain, found => found.Length > 1 ? found.Value : $"\\{found.Value}");
        return PagePath().Replace(escaped, "[$1](../$1)");
    }

    public override string ToString() => _text.ToString();

    private void Wrap(string text, string firstPrefix, string laterPrefix)
    {
        string[] words = text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        string line = firstPrefix + words[0];
        foreach (string word in words.Skip(1))
        {
            if (line.Length + 1 + word.Length <= ColumnsMax)
            {
                line += " " + word;
                continue;
            }

            _text.Append(line).Append('\n');
            line = laterPrefix + word;
        }

        _text.Append(line).Append('\n');
    }

    /// <summary>Matches a span of code whole, so that its content stays as it is.</summary>
    [GeneratedRegex("`[^`]*`|[*<~]")]
    private static partial Regex MarkupOutsideCode();

    [GeneratedRegex(@"\bdoc[s]/([\w/-]+\.md(?:#[\w-]+)?)")]
    private static partial Regex PagePath();
}
