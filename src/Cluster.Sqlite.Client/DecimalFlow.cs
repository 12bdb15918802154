using System.Collections.Immutable;
using static Cluster.Sqlite.Client.DecimalOrigin;
using Registers = System.Collections.Immutable.ImmutableDictionary<int, Cluster.Sqlite.Client.DecimalOrigin>;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Follows decimals through the registers and cursors of one program, along every branch, until it learns nothing new. It finds the first
/// step that would compute with one in floating point, or compare one as text (docs/design/server-rules.md).
/// </summary>
/// <param name="stored">The fields of the table or index that an instruction opens.</param>
/// <param name="input">The origin of a statement's parameter, or of a value in the old or the new row of a trigger.</param>
internal sealed class DecimalFlow(List<Instruction> program, Func<Instruction, RowOrigins> stored, Func<int, DecimalOrigin> input)
{
    private const int MergesMax = 20_000_000, AffinityMask = 0x47, IsPermuted = 1, IsRootInRegister = 0x10;

    /// <summary>A collation only compares texts, so the cast makes this right for SQLite's numbers too.</summary>
    private const string AsDecimal = "CAST(a AS TEXT) COLLATE DECIMAL";

    /// <summary>The columns of json_each and json_tree that hold an element.</summary>
    private const int ValueColumn = 1, AtomColumn = 3;

    /// <summary>The registers at each target of a jump. A negative key is a <see cref="Handover"/>.</summary>
    private readonly Dictionary<int, Registers> _arrivals = [];

    /// <summary>By the address that makes the record, or opens the cursor.</summary>
    private readonly Dictionary<int, RowOrigins> _rows = [];
    private readonly Dictionary<int, RowOrigins> _cursors = [];

    /// <summary>Null where no branch has arrived yet.</summary>
    private Registers? _registers;
    private Registers _constants = Registers.Empty;
    private int _address, _lastWritten, _merges;
    private bool _hasNews;
    private string? _refusal;

    /// <summary>A jump to the address in a register, between a subroutine or a coroutine and its callers.</summary>
    private enum Handover
    {
        Return,
        Row,
        Resume,
    }

    /// <summary>The program reads json_each or json_tree. Its bytecode does not name a virtual table.</summary>
    public bool HasElements { get; init; }

    private DecimalOrigin this[int register]
    {
        get => _registers!.GetValueOrDefault(register) ?? _constants.GetValueOrDefault(register) ?? Other;
        set
        {
            _registers = _registers!.SetItem(register, value);
            _lastWritten = register;
        }
    }

    public static bool GivesMember(string function) => function is "->>" or "->" or "json_extract" or "jsonb_extract";

    /// <summary>Null if the program treats all decimals exactly.</summary>
    public string? Refusal()
    {
        Follow(stopsAtRefusal: true);
        return _refusal;
    }

    /// <summary>For the program of a REINDEX, which makes the records of each index and then opens it.</summary>
    public List<RowOrigins> Indexes()
    {
        Follow(stopsAtRefusal: false);
        List<RowOrigins> indexes = [];
        foreach (var (address, step) in program.Index().Where(one => one.Item.Opcode == "OpenWrite"))
        {
            var index = new RowOrigins(step);
            int made = program.FindLastIndex(address, earlier => earlier.Opcode == "MakeRecord");
            if (_rows.TryGetValue(made, out var record)) index.AddAll(record);
            indexes.Add(index);
        }

        return indexes;
    }

    private void Follow(bool stopsAtRefusal)
    {
        do
        {
            _hasNews = false;
            _registers = Registers.Empty;
            for (_address = 0; _address < program.Count && GoesOn(); _address++)
            {
                if (_arrivals.ContainsKey(_address)) _registers = Reach(_address);
                if (_registers is null) continue;
                Evaluate(program[_address]);
                Branch(program[_address]);
            }
        }
        while (_hasNews && GoesOn());

        bool GoesOn() => _refusal is null || !stopsAtRefusal;
    }

    /// <summary>Null unless the opcode or the function computes in floating point. Empty if no exact function takes its place.</summary>
    private static string? ExactFormOf(string operation) => operation switch
    {
        "Add" => "decimal_add(a, b)",
        "Subtract" => "decimal_sub(a, b)",
        "Multiply" => "decimal_mul(a, b)",
        "Divide" => "decimal_div(a, b)",
        "Remainder" or "mod" => "decimal_mod(a, b)",
        "sum" or "total" => "decimal_sum(a)",
        "ceil" or "ceiling" => "decimal_ceil(a)",
        "round" => "decimal_round(a, places)",
        "avg" or "abs" or "floor" or "trunc" => $"decimal_{operation}(a)",
        "pow" or "power" or "sqrt" or "exp" or "ln" or "log" or "log2" or "log10" => "",
        _ => null,
    };

    private static bool ReturnsDecimal(string function) =>
        function is "ef_add" or "ef_multiply" or "ef_divide" or "ef_mod" or "ef_negate" or "ef_round" or "ef_sum" or "ef_avg" or "ef_min"
            or "ef_max" || function.StartsWith(DecimalFunctions.Prefix, StringComparison.Ordinal);

    /// <summary>Whether it opens a table or an index that the program itself has created.</summary>
    private static bool OpensCreated(Instruction open) => open.Opcode == "OpenWrite" && (open.P5 & IsRootInRegister) != 0;

    private static int KeyOf(Instruction step, Handover handover) => -((3 * step.P1) + (int)handover);

    private void Branch(Instruction step)
    {
        if (step.MayBranch) Reach(step.P2);
        switch (step.Opcode)
        {
            // A program begins with a jump to its end, which sets the constants and jumps back.
            case "Goto" when step.P2 == 1 && _address == program.Count - 1:
                _constants = _registers!;
                _registers = Registers.Empty;
                Leave(step.P2);
                break;
            case "Goto" or "Init":
                Leave(step.P2);
                break;
            case "Jump":
                Leave(step.P1, step.P2, step.P3);
                break;
            case "Halt":
                Leave();
                break;
            case "Gosub":
                Reach(step.P2);
                Continue(step, Handover.Return);
                break;
            case "Return" when step.P3 == 1:
                Reach(KeyOf(step, Handover.Return));
                break;
            case "Return" or "EndCoroutine":
                Leave(KeyOf(step, Handover.Return));
                break;
            case "InitCoroutine":
                Reach(step.P3);
                break;

            // Only the caller of a coroutine has an address for its end.
            case "Yield" when step.P2 > 0:
                Reach(KeyOf(step, Handover.Resume));
                Continue(step, Handover.Return);
                if (_registers is not null) Reach(step.P2);
                Continue(step, Handover.Row);
                break;
            case "Yield":
                Reach(KeyOf(step, Handover.Row));
                Continue(step, Handover.Resume);
                break;
        }
    }

    private void Continue(Instruction step, Handover after) => _registers = _arrivals.GetValueOrDefault(KeyOf(step, after));

    private void Leave(params ReadOnlySpan<int> targets)
    {
        foreach (int target in targets) Reach(target);
        _registers = null;
    }

    /// <summary>Adds the present registers to those that have arrived at the target, and returns them all.</summary>
    private Registers Reach(int target)
    {
        var known = _arrivals.GetValueOrDefault(target);
        var merged = known ?? _registers!;
        if (_registers is not null && _registers != merged)
        {
            _merges += _registers.Count;
            foreach (var (register, origin) in _registers)
                merged = merged.SetItem(register, merged.GetValueOrDefault(register)?.Or(origin) ?? origin);
        }

        if (_merges > MergesMax) _refusal ??= "the statement has too many branches to check its decimals. Split it into several";
        _hasNews |= merged != known;
        return _arrivals[target] = merged;
    }

    private void Evaluate(Instruction step)
    {
        switch (step.Opcode)
        {
            case "Integer" or "Int64" or "Real" or "Count" or "Rowid" or "IdxRowid" or "NewRowid" or "Sequence" or "IntCopy" or "Not"
                or "BitNot" or "IsTrue" or "ZeroOrNull" or "OffsetLimit":
                this[step.P2] = Number;
                break;
            case "And" or "Or" or "BitAnd" or "BitOr" or "ShiftLeft" or "ShiftRight" or "RowSetRead":
                this[step.P3] = Number;
                break;
            case "MustBeInt":
                this[step.P1] = Number;
                break;
            case "Null" or "BeginSubrtn":
                for (int register = step.P2; register <= Math.Max(step.P2, step.P3); register++) this[register] = Other;
                break;
            case "String8" or "String" or "Blob":
                this[step.P2] = Other;
                break;
            case "VColumn" when HasElements && step.P2 is ValueColumn or AtomColumn:
                this[step.P3] = InJson;
                break;
            case "Concat" or "VColumn" or "IfNullRow":
                this[step.P3] = Other;
                break;
            case "Variable" or "Param":
                this[step.P2] = input(step.P1);
                break;
            case "SCopy" or "Copy" or "Move":
                int count = step.Opcode switch { "Move" => step.P3, "Copy" => step.P3 + 1, _ => 1 };
                for (int i = 0; i < count; i++) this[step.P2 + i] = this[step.P1 + i];
                break;
            case "AggValue":
                this[step.P3] = this[step.P1];
                break;
            case "Affinity":
                for (int i = 0; i < step.P4.Length; i++) this[step.P1 + i] = this[step.P1 + i].With(step.P4[i]);
                break;
            case "Cast":
                if (step.P2 == 'C') CheckNumericCast(this[step.P1]);
                this[step.P1] = this[step.P1].With((char)step.P2);
                break;
            case "Add" or "Subtract" or "Multiply" or "Divide" or "Remainder":
                CheckArithmetic(this[step.P2].Or(this[step.P1]), ExactFormOf(step.Opcode)!);
                this[step.P3] = Number;
                break;
            case "Function" or "PureFunc" or "AggStep":
                this[step.P3] = Call(step);
                break;
            case "Eq" or "Ne" or "Lt" or "Le" or "Gt" or "Ge":
                CheckComparison(this[step.P3].Or(this[step.P1]).With((char)(step.P5 & AffinityMask)), step.P4);
                break;
            case "Compare":
                CheckKeys(step);
                break;
            default:
                EvaluateRows(step);
                break;
        }
    }

    private void EvaluateRows(Instruction step)
    {
        var cursor = _cursors.GetValueOrDefault(step.P1);
        switch (step.Opcode)
        {
            case "OpenWrite" when OpensCreated(step):
                _cursors[step.P1] = RowHere(open => new(open));
                break;
            case "OpenRead" or "OpenWrite" or "ReopenIdx":
                _cursors[step.P1] = RowHere(stored);
                break;
            case "OpenEphemeral" or "OpenAutoindex" or "SorterOpen" or "OpenPseudo":
                _cursors[step.P1] = RowHere(open => new(open));
                break;
            case "OpenDup" when _cursors.TryGetValue(step.P2, out var original):
                _cursors[step.P1] = original;
                break;
            case "Column":
                var row = cursor?.Open.Opcode == "OpenPseudo" ? this[cursor.Open.P2].Row : cursor;
                this[step.P3] = row?[step.P2] ?? Other;
                break;
            case "SorterData" or "RowData":
                this[step.P2] = new(Row: cursor);
                break;
            case "MakeRecord":
                var record = RowHere(make => new(make));
                for (int i = 0; i < step.P2; i++) _hasNews |= record.Add(i, this[step.P1 + i].With(step.P4.ElementAtOrDefault(i)));
                this[step.P3] = new(Row: record);
                break;
            case "Insert" when cursor is not null && OpensCreated(cursor.Open):
                CheckCopy(this[step.P2].Row);
                break;
            case "Insert" or "IdxInsert" or "SorterInsert" when cursor?.Open.Opcode is "OpenEphemeral" or "OpenAutoindex" or "SorterOpen":
                if (this[step.P2].Row is { } inserted) _hasNews |= cursor.AddAll(inserted);

                // The key of an automatic index also has the columns that are only read.
                if (cursor.Open.Opcode == "OpenAutoindex") break;
                for (int i = 0; i < cursor.Collations.Length; i++) CheckComparison(cursor[i], cursor.Collations[i]);
                break;
            case "Found" or "NotFound" or "SeekGE" or "SeekGT" or "SeekLE" or "SeekLT" or "IdxGE" or "IdxGT" or "IdxLE" or "IdxLT"
                when cursor is not null:
                int fields = Math.Min(step.Numbers.FirstOrDefault(), cursor.Collations.Length);
                for (int i = 0; i < fields; i++) CheckComparison(this[step.P3 + i].Or(cursor[i]), cursor.Collations[i]);
                break;
        }
    }

    private RowOrigins RowHere(Func<Instruction, RowOrigins> create)
    {
        if (_rows.TryGetValue(_address, out var row)) return row;
        _hasNews = true;
        return _rows[_address] = create(program[_address]);
    }

    private DecimalOrigin Call(Instruction step)
    {
        var (name, arity) = step.Function;
        switch (name)
        {
            case "min" or "max" or "nullif":
                // EXPLAIN does not count a call's arguments. The last one was just written, or is in the mask of constants.
                int count = arity >= 0 ? arity : Math.Max(32 - int.LeadingZeroCount(step.P1), _lastWritten - step.P2 + 1);
                var any = Arguments(count);
                CheckComparison(any, program[_address - 1].P4);
                return any;
            case "last_value" or RuleFunctions.Divisor:
                return this[step.P2];
            case "count" or "length" or "decimal_cmp" or "ef_compare" or "row_number" or "rank" or "dense_rank":
                return Number;
        }

        if (GivesMember(name)) return InJson;
        if (ReturnsDecimal(name)) return new(Arguments(arity).Source ?? name);
        if (ExactFormOf(name) is not { } exact) return Other;
        bool isOverWindow = step.Opcode == "AggStep" && program.Exists(other => other.Opcode == "AggValue" && other.P1 == step.P3);
        CheckArithmetic(Arguments(arity), isOverWindow ? $"a subquery with {exact}, which does not take OVER" : exact);
        return Number;

        DecimalOrigin Arguments(int count) =>
            Enumerable.Range(step.P2, Math.Max(count, 1)).Aggregate(Other, (all, register) => all.Or(this[register]));
    }

    private void CheckKeys(Instruction compare)
    {
        int[] order = (compare.P5 & IsPermuted) != 0 ? program[_address - 1].Numbers : [.. Enumerable.Range(0, compare.P3)];
        foreach (var (offset, collation) in order.Zip(compare.Collations))
            CheckComparison(this[compare.P1 + offset].Or(this[compare.P2 + offset]), collation);
    }

    /// <summary>CREATE TABLE … AS gives its columns no collation and not their former types, so no later check would find them.</summary>
    private void CheckCopy(RowOrigins? record)
    {
        if (record?.Source is not { } source) return;
        _refusal ??= $"CREATE TABLE ... AS would store the decimal from {source} as plain text, which sorts 10 before 9. Create the table "
            + $"with a column of the type {DecimalCheck.TypeName} COLLATE DECIMAL, and fill it with INSERT ... SELECT";
    }

    private void CheckNumericCast(DecimalOrigin operand)
    {
        if (operand.Description is not { } value) return;
        _refusal ??= $"a cast to NUMERIC, or to a type that SQLite lacks, would turn {value} into floating point. Write "
            + $"{AsDecimal}, or decimal_round(a, places) to round it{operand.AdviceForIntegers}";
    }

    private void CheckArithmetic(DecimalOrigin operands, string exact)
    {
        if (operands.Description is not { } value) return;
        _refusal ??= $"SQLite would compute with {value} in floating point. Write "
            + $"{(exact == "" ? "" : $"{exact}, or ")}CAST(a AS REAL) if the result need not be exact{operands.AdviceForIntegers}";
    }

    /// <param name="sides">All that may stand on either side.</param>
    private void CheckComparison(DecimalOrigin sides, string collation)
    {
        bool isInexact = collation.Contains(RuleCollations.Decimal, StringComparison.Ordinal) ? sides.IsUntyped : sides.Source is not null;
        if (sides.Description is not { } value || !(isInexact || sides.IsNumber)) return;
        _refusal ??= $"SQLite would compare {value} as text. Write decimal_cmp(a, b) > 0 for a > b. To sort or group it, and in IN, min, "
            + $"max or nullif, write each operand as {AsDecimal}{sides.AdviceForIntegers}";
    }
}
