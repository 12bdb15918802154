namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// The statements that one connection has used last, which stay compiled (docs/design/sql.md#kept-statements). One thread at a time.
/// Invariant: compiling a statement that is found here would give the same program, and the same verdict of the authorizer.
/// </summary>
internal sealed class KeptStatements
{
    private const int CountMax = 32, TextBytesMax = 8 << 10, ProgramBytesMax = 32 << 10;

    /// <summary>The one that was used last is at the end.</summary>
    private readonly List<Entry> _entries = [];

    /// <summary>Any other statement may change how later ones compile. A pragma does so even if it is never run.</summary>
    public static bool Takes(string keyword) => keyword
        is "SELECT" or "VALUES" or "WITH" or "INSERT" or "REPLACE" or "UPDATE" or "DELETE"
        or "BEGIN" or "COMMIT" or "END" or "ROLLBACK" or "SAVEPOINT" or "RELEASE";

    /// <param name="text">Begins with the statement, and includes all that follows it.</param>
    public Entry? Find(ReadOnlySpan<byte> text)
    {
        int index = _entries.Count - 1;
        while (index >= 0 && !text.SequenceEqual(_entries[index].Text)) index--;
        if (index < 0) return null;
        var entry = _entries[index];
        if (entry.Statement.WasPreparedAgain)
        {
            // The notes are those of its first program.
            Drop(index);
            return null;
        }

        _entries.RemoveAt(index);
        _entries.Add(entry);
        return entry;
    }

    /// <summary>Leaves a large statement out.</summary>
    /// <param name="length">Of the statement's own part of the text.</param>
    /// <param name="authorizer">Has just seen it compiled.</param>
    public void Offer(ReadOnlySpan<byte> text, int length, SqlStatement statement, SqlAuthorizer authorizer)
    {
        if (text.Length > TextBytesMax || statement.ProgramBytes > ProgramBytesMax) return;
        if (_entries.Count == CountMax) Drop(0);
        statement.IsKept = true;
        _entries.Add(new(text.ToArray(), length, statement, authorizer.Save()));
    }

    /// <summary>Call while none is in use, and before the connection is closed.</summary>
    public void Clear()
    {
        while (_entries.Count > 0) Drop(_entries.Count - 1);
    }

    private void Drop(int index)
    {
        var statement = _entries[index].Statement;
        _entries.RemoveAt(index);
        statement.IsKept = false;
        statement.Dispose();
    }

    internal sealed record Entry(byte[] Text, int Length, SqlStatement Statement, StatementNotes Notes);
}
