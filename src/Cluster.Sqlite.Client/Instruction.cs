using System.Globalization;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>One step of SQLite's bytecode, as EXPLAIN lists it. The meaning of its operands depends on the opcode.</summary>
internal sealed record Instruction(string Opcode, int P1, int P2, int P3, string P4, int P5)
{
    /// <summary>Those that go on at the next step, or at the address in their second operand, unless that is 0.</summary>
    private static readonly HashSet<string> Branches =
    [
        "DecrJumpZero", "ElseEq", "Eq", "Filter", "FkIfZero", "Found", "Ge", "Gt", "IFindKey", "IdxGE", "IdxGT", "IdxLE", "IdxLT", "If",
        "IfEmpty", "IfNoHope", "IfNot", "IfNotOpen", "IfNotZero", "IfNullRow", "IfPos", "IfSizeBetween", "InitCoroutine", "IsNull",
        "IsType", "Last", "Le", "Lt", "MustBeInt", "Ne", "Next", "NoConflict", "NotExists", "NotFound", "NotNull", "Once", "Prev",
        "Program", "Rewind", "RowSetRead", "RowSetTest", "SeekGE", "SeekGT", "SeekLE", "SeekLT", "SeekRowid", "SeekScan", "SequenceTest",
        "Sort", "SorterCompare", "SorterNext", "SorterSort", "VFilter", "VNext",
    ];

    public bool MayBranch => P2 > 0 && Branches.Contains(Opcode);

    /// <summary>Of a key, which is listed like k(2,DECIMAL,-B). Empty for a table that has only row IDs.</summary>
    public string[] Collations => P4.StartsWith("k(", StringComparison.Ordinal) ? P4[2..^1].Split(',')[1..] : [];

    /// <summary>The numbers in the fourth operand, such as 2 or [1,0].</summary>
    public int[] Numbers => Array.ConvertAll(
        P4.Split(['[', ',', ']'], StringSplitOptions.RemoveEmptyEntries), number => int.Parse(number, CultureInfo.InvariantCulture));

    /// <summary>Of a call, which is listed like round(2). The arity is negative if the function takes any number of arguments.</summary>
    public (string Name, int Arity) Function =>
        (P4[..P4.LastIndexOf('(')], int.Parse(P4.AsSpan()[(P4.LastIndexOf('(') + 1)..^1], CultureInfo.InvariantCulture));

    /// <summary>The program of the statement, and then those of its triggers. Nothing runs, and the file is not read.</summary>
    public static List<List<Instruction>> ProgramsOf(sqlite3 db, string sql)
    {
        using var listing = Compile(db, $"EXPLAIN {sql}");
        List<List<Instruction>> programs = [];
        int code;
        while ((code = sqlite3_step(listing)) == SQLITE_ROW)
        {
            if (Number(0) == 0) programs.Add([]);
            programs[^1].Add(new(Text(1), Number(2), Number(3), Number(4), Text(5), Number(6)));
        }

        SqliteException.ThrowExceptionForRC(code, db);
        return programs;

        int Number(int column) => sqlite3_column_int(listing, column);

        string Text(int column) => sqlite3_column_text(listing, column).utf8_to_string() ?? "";
    }

    public static sqlite3_stmt Compile(sqlite3 db, string sql)
    {
        SqliteException.ThrowExceptionForRC(sqlite3_prepare_v2(db, sql, out var statement), db);
        return statement;
    }
}
