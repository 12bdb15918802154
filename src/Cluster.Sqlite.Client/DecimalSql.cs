using System.Runtime.CompilerServices;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Rewrites hand-written SQL so that decimals compute exactly and compare as numbers. SQLite would compute in floating point, and find any
/// number less than any text. It reads only expressions, and passes over the words between them (docs/design/server-rules.md).
/// </summary>
internal sealed class DecimalSql
{
    private readonly List<SqlToken> _tokens;
    private readonly HashSet<string> _columns, _parameters;

    /// <summary>What takes the place of each token.</summary>
    private readonly string[] _output;
    private int _at;

    private DecimalSql(List<SqlToken> tokens, HashSet<string> columns, HashSet<string> parameters)
    {
        (_tokens, _columns, _parameters) = (tokens, columns, parameters);
        _output = [.. tokens.Select(token => token.Text)];
    }

    private enum Kind
    {
        Other,

        /// <summary>A decimal that has the affinity and the collation of a column.</summary>
        Collated,

        /// <summary>A decimal that is plain text to SQLite.</summary>
        Computed,
    }

    private string Word => _tokens[_at].Word;

    /// <param name="columns">
    /// The decimals, as COLUMN and as TABLE.COLUMN, and "TABLE." for each table whose columns are known. It gains the aliases of decimals.
    /// </param>
    /// <param name="parameters">The names of the decimals, without their prefix.</param>
    public static string Rewrite(List<SqlToken> tokens, HashSet<string> columns, HashSet<string> parameters)
    {
        // An outer query uses an alias before its subquery defines it.
        while (true)
        {
            int known = columns.Count;
            var pass = new DecimalSql(tokens, columns, parameters);
            while (pass.Word != "") pass.ReadUpTo(")");
            if (columns.Count == known) return string.Concat(tokens.Zip(pass._output, (token, text) => token.Blank + text));
        }
    }

    private static int ModeOf(string function) => (int)(function switch
    {
        "FLOOR" => MidpointRounding.ToNegativeInfinity,
        "CEIL" or "CEILING" => MidpointRounding.ToPositiveInfinity,
        "TRUNC" => MidpointRounding.ToZero,
        _ => MidpointRounding.AwayFromZero,
    });

    private bool BeginsTerm(int at) =>
        _tokens[at] is { IsName: true } or { IsLiteral: true } or { IsParameter: true } or { Word: "(" or "-" or "+" or "CASE" };

    private string WordBefore(int at) => at == 0 ? "" : _tokens[at - 1].Word;

    /// <summary>Returns the terms of this level, and stops after the closing word.</summary>
    private List<Term> ReadUpTo(string closing)
    {
        List<Term> terms = [];
        string clause = "";
        while (Word != "" && Word != closing)
        {
            if (!BeginsTerm(_at))
            {
                // IS DISTINCT FROM is an operator.
                if (_tokens[_at].BeginsClause && WordBefore(_at) != "DISTINCT") clause = Word;
                _at++;
                continue;
            }

            bool isTable = clause is "FROM" or "JOIN" || WordBefore(_at) is "IN" or "EXISTS" or "AS" or "MATERIALIZED";
            var term = ReadSum();
            if (isTable) continue;
            if (term.Kind == Kind.Computed) Collate(term);
            var alias = _tokens[Word == "AS" ? _at + 1 : _at];
            if (clause == "SELECT" && term.IsDecimal && alias.IsName) _columns.Add(alias.Name);
            terms.Add(term);
        }

        if (Word == closing) _at++;
        return terms;
    }

    private Term ReadSum()
    {
        var left = ReadProduct();
        while (Word is "+" or "-" && BeginsTerm(_at + 1))
        {
            int sign = _at++;
            left = Combine(left, sign, ReadProduct());
        }

        return left;
    }

    private Term ReadProduct()
    {
        var left = ReadOperand();
        while (Word is "*" or "/" or "%" && BeginsTerm(_at + 1))
        {
            int sign = _at++;
            left = Combine(left, sign, ReadOperand());
        }

        return left;
    }

    private Term ReadOperand()
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        int first = _at;
        if (Word is "-" or "+" && BeginsTerm(_at + 1))
        {
            _at++;
            var signed = ReadOperand() with { First = first };
            if (!signed.IsDecimal) return signed;
            _output[first] = _output[first] == "-" ? " ef_negate(" : " (";
            _output[signed.Last] += ")";
            return signed with { Kind = Kind.Computed };
        }

        var kind = ReadPrimary();
        if (Word == "COLLATE" && _tokens[_at + 1].IsName) _at += 2;
        if (Word is "||" or "->" or "->>" && BeginsTerm(_at + 1))
        {
            _at++;
            ReadOperand();
            kind = Kind.Other;
        }

        return new(first, _at - 1, kind);
    }

    private Kind ReadPrimary()
    {
        var token = _tokens[_at++];
        if (token.IsParameter) return _parameters.Contains(token.Text[1..]) ? Kind.Computed : Kind.Other;
        if (token.Word == "(") return ReadParentheses();
        if (token.Word == "CASE") return HasDecimalAfter(ReadUpTo("END"), "THEN", "ELSE") ? Kind.Computed : Kind.Other;
        if (!token.IsName) return Kind.Other;
        if (Word == "(") return ReadCall(_at - 1);
        string owner = "";
        for (; Word == "." && _tokens[_at + 1].Word != ""; _at += 2)
        {
            owner = $"{token.Name}.";
            token = _tokens[_at + 1];
        }

        return _columns.Contains(_columns.Contains(owner) ? owner + token.Name : token.Name) ? Kind.Collated : Kind.Other;
    }

    /// <summary>A subquery loses the collation of its column.</summary>
    private Kind ReadParentheses()
    {
        int first = _at;
        var terms = ReadUpTo(")");
        if (_tokens[first].Word is not ("SELECT" or "WITH"))
            return terms is [{ IsDecimal: true } only] && only.First == first && only.Last == _at - 2 ? Kind.Collated : Kind.Other;
        var results = terms.FindAll(term => _tokens[term.Last + 1].Word is not ("<" or ">" or "=" or "!" or "IS" or "IN" or "BETWEEN"));
        return HasDecimalAfter(results, "SELECT", "DISTINCT") ? Kind.Computed : Kind.Other;
    }

    private Kind ReadCall(int name)
    {
        _at++;
        var arguments = ReadUpTo(")");
        int closing = _at - 1;
        while (Word is "FILTER" or "OVER" && BeginsTerm(_at + 1))
        {
            _at++;
            ReadPrimary();
        }

        string function = _tokens[name].Word;
        bool isOfDecimal = arguments is [{ IsDecimal: true } first, ..] && _tokens[first.Last + 1].Word is "," or ")";
        switch (function)
        {
            case "SUM" or "AVG" when isOfDecimal:
                _output[name] = function == "SUM" ? "ef_sum" : "ef_avg";
                return Kind.Computed;
            case "ROUND" or "FLOOR" or "CEIL" or "CEILING" or "TRUNC" when isOfDecimal:
                _output[name] = RuleFunctions.Round;
                _output[closing] = $"{(arguments.Count == 1 ? ", 0" : "")}, {ModeOf(function)}{_output[closing]}";
                return Kind.Computed;
            case "ABS" when isOfDecimal:
                _output[name] = "ltrim";
                _output[closing] = $", '-'{_output[closing]}";
                return Kind.Computed;
            case "MIN" or "MAX" or "NULLIF" when isOfDecimal || HasDecimalAfter(arguments, ","):
                arguments.FindAll(argument => !argument.IsDecimal).ForEach(Collate);
                return Kind.Computed;
            case "COALESCE" or "IFNULL" when isOfDecimal || HasDecimalAfter(arguments, ","):
            case "IIF" when HasDecimalAfter(arguments, ","):
            case "LAG" or "LEAD" or "FIRST_VALUE" or "LAST_VALUE" or "NTH_VALUE" when isOfDecimal:
            case "EF_ADD" or "EF_MULTIPLY" or "EF_DIVIDE" or "EF_MOD" or "EF_NEGATE" or "EF_ROUND":
            case "EF_SUM" or "EF_AVG" or "EF_MIN" or "EF_MAX":
                return Kind.Computed;
            default:
                return Kind.Other;
        }
    }

    private bool HasDecimalAfter(List<Term> terms, params string[] words) =>
        terms.Exists(term => term.IsDecimal && words.Contains(WordBefore(term.First)));

    private Term Combine(Term left, int sign, Term right)
    {
        if (!left.IsDecimal && !right.IsDecimal) return left with { Last = right.Last };
        var (function, ofRight) = _tokens[sign].Word switch
        {
            "+" => ("ef_add", ""),
            "-" => ("ef_add", "ef_negate"),
            "*" => ("ef_multiply", ""),
            "/" => ("ef_divide", RuleFunctions.Divisor),
            _ => ("ef_mod", RuleFunctions.Divisor),
        };
        if (ofRight != "") Enclose(right, $"{ofRight}(", ")");
        _output[sign] = ",";
        var whole = new Term(left.First, right.Last, Kind.Computed);
        Enclose(whole, $"{function}(", ")");
        return whole;
    }

    /// <summary>The affinity of the cast turns the other side of a comparison into text, which the collation then reads.</summary>
    private void Collate(Term term) => Enclose(term, "CAST(", $" AS TEXT) COLLATE {RuleCollations.Decimal} ");

    /// <summary>A keyword may stand right before a quote or a parenthesis.</summary>
    private void Enclose(Term term, string before, string after)
    {
        bool followsWord = term.First > 0 && _tokens[term.First].Blank == "" && _tokens[term.First - 1].IsKeyword;
        _output[term.First] = (followsWord ? " " : "") + before + _output[term.First];
        _output[term.Last] += after;
    }

    /// <summary>An expression without a comparison, from one token to another.</summary>
    private sealed record Term(int First, int Last, Kind Kind)
    {
        public bool IsDecimal => Kind != Kind.Other;
    }
}
