using System.Text;
using System.Text.RegularExpressions;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The statements of a text that have not been prepared yet.</summary>
internal sealed class SqlText
{
    private const int ShortChainMax = 100;

    /// <summary>Matches where a CTE may begin.</summary>
    private static readonly Regex Link =
        new(@"\b(?>AS|MATERIALIZED)(?>[\s\uFEFF(]*)(?>SELECT|VALUES|WITH|--|/\*)", RegexOptions.IgnoreCase);

    /// <summary>Ends with a zero byte. Without it, SQLite copies all the rest for each statement.</summary>
    private readonly byte[] _bytes;
    private int _at;

    public SqlText(string sql)
    {
        if (sql.Contains('\0')) throw new StatementException(SQLITE_ERROR, "the SQL has a NUL character; pass such text as an argument");
        _bytes = Encoding.UTF8.GetBytes(sql + '\0');
        MayChainTooFar = _bytes.Length > SqlThreads.ChainBytesMax && Link.Count(sql) > ShortChainMax;
        Advance(0);
    }

    public ReadOnlySpan<byte> Rest => _bytes.AsSpan(_at);

    public bool MayChainTooFar { get; }

    public bool IsEmpty => _bytes[_at] == 0;

    /// <summary>The first word of the next statement, in capitals.</summary>
    public string Keyword => WordAt(_at);

    /// <summary>Goes on to the next statement.</summary>
    public void Advance(int bytes)
    {
        _at = SkipBlanks(Math.Min(_at + bytes, _bytes.Length - 1));
        while (_bytes[_at] == ';') _at = SkipBlanks(_at + 1);
    }

    /// <summary>Turns libSQL's BEGIN [TRANSACTION] READONLY into a statement of SQLite. False for any other.</summary>
    public bool TakeReadOnlyMode()
    {
        const string begin = "BEGIN", transaction = "TRANSACTION", mode = "READONLY";
        if (Keyword != begin) return false;
        int at = SkipBlanks(_at + begin.Length);
        if (WordAt(at) == transaction) at = SkipBlanks(at + transaction.Length);
        if (WordAt(at) != mode) return false;
        _bytes.AsSpan(at, mode.Length).Fill((byte)' ');
        return true;
    }

    private string WordAt(int at)
    {
        int end = at;
        while (char.IsAsciiLetterOrDigit((char)_bytes[end]) || _bytes[end] == '_') end++;
        return Encoding.ASCII.GetString(_bytes, at, end - at).ToUpperInvariant();
    }

    private int SkipBlanks(int at)
    {
        while (true)
        {
            ReadOnlySpan<byte> rest = _bytes.AsSpan(at..^1);
            if (rest is [(byte)' ' or (>= 9 and <= 13), ..]) at++;
            else if (rest.StartsWith("\ufeff"u8)) at += 3;
            else if (rest.StartsWith("--"u8)) at += CommentBytes(rest, "\n"u8);
            else if (rest.StartsWith("/*"u8)) at += CommentBytes(rest, "*/"u8);
            else return at;
        }

        static int CommentBytes(ReadOnlySpan<byte> text, ReadOnlySpan<byte> end) =>
            text[2..].IndexOf(end) is >= 0 and var found ? 2 + found + end.Length : text.Length;
    }
}
