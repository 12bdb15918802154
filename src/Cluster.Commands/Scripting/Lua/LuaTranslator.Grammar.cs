namespace Cluster.Commands.Scripting.Lua;

// The grammar of Lua 5.1, by recursive descent.
internal sealed partial class LuaTranslator
{
    private const int UnaryPriority = 8;

    private bool IsAtBlockEnd => _token.Kind == TokenKind.End || Symbol is "end" or "else" or "elseif" or "until";

    private bool IsAtString => _token.Kind is TokenKind.QuotedString or TokenKind.LongString;

    /// <summary>How tightly the current operator binds on each side; 0 if it is none.</summary>
    private (int Left, int Right) Priority => Symbol switch
    {
        "or" => (1, 1),
        "and" => (2, 2),
        "<" or ">" or "<=" or ">=" or "==" or "~=" => (3, 3),
        ".." => (5, 4),
        "+" or "-" => (6, 6),
        "*" or "/" or "%" => (7, 7),
        "^" => (10, 9),
        _ => (0, 0),
    };

    private void Block()
    {
        Descend();
        for (bool isLast = false; !isLast && !IsAtBlockEnd; Accept(";"))
        {
            isLast = Symbol is "return" or "break";
            Statement();
        }

        _depth--;
    }

    private void Statement()
    {
        var first = _token;
        if (Accept("break")) return;
        if (Accept("if")) If(first);
        else if (Accept("for")) For(first);
        else if (Accept("local")) Local();
        else if (Accept("function")) NamedFunction(first);
        else if (Symbol is "do") DoBlock(first);
        else if (Accept("while"))
        {
            Expression();
            DoBlock(first);
        }
        else if (Accept("repeat"))
        {
            Block();
            ExpectClosing("until", first);
            Expression();
        }
        else if (!Accept("return")) CallOrAssignment();
        else if (!IsAtBlockEnd && Symbol is not ";") Results();
    }

    /// <summary>A tail call of the global `error` would drop the frame whose line it names. Parentheses prevent that.</summary>
    private void Results()
    {
        bool raises = _lexer.TextOf(_token) is "error";
        if (Expressions() is [var only] && raises) WrapInCall(" (", only.Start, only.End, () => _names["error"].Holds);
    }

    private void DoBlock(Token first)
    {
        Expect("do");
        Block();
        ExpectClosing("end", first);
    }

    private void If(Token first)
    {
        do
        {
            Expression();
            Expect("then");
            Block();
        }
        while (Accept("elseif"));

        if (Accept("else")) Block();
        ExpectClosing("end", first);
    }

    private void For(Token first)
    {
        var variables = Variables();
        bool counts = Accept("=");
        if (!counts && !Accept("in")) throw Error("'=' or 'in' expected");
        var values = Expressions();
        if (!counts)
        {
            Assign(variables, []);
            WrapInCall($" {Rare}.firstThree(", values[0].Start, _previousEnd);
        }

        DoBlock(first);
    }

    private void Local()
    {
        var first = _token;
        if (Accept("function"))
        {
            Assign([Variable()], []);
            FunctionBody(first);
            return;
        }

        Assign(Variables(), Accept("=") ? Expressions() : []);
    }

    private void NamedFunction(Token first)
    {
        Assign([Variable()], []);
        while (Accept(".")) Name();
        if (Accept(":")) Name();
        FunctionBody(first);
    }

    private void FunctionBody(Token first)
    {
        Expect("(");
        bool isVariadic = false;
        while (Symbol is not ")" && !(isVariadic = Accept("...")))
        {
            Assign([Variable()], []);
            if (!Accept(",")) break;
        }

        var (closing, mentions, outerUsesDots) = (_token, _mentionsOfArg, _usesDots);
        _usesDots = false;
        Expect(")");
        Block();
        ExpectClosing("end", first);
        // Lua 5.1 gives such a function the local `arg`. It holds the extra arguments unless the function uses `...`.
        if (isVariadic && _mentionsOfArg > mentions)
            Replace(closing.Start, closing.End, _usesDots ? ") local arg;" : $") local arg = {Pack}(...);");
        _usesDots = outerUsesDots;
    }

    private void CallOrAssignment()
    {
        List<Value> targets = [Suffixed()];
        if (targets[0].IsCall) return;
        while (Accept(",")) targets.Add(Suffixed());
        Expect("=");
        Assign(targets, Expressions());
    }

    private List<Value> Variables()
    {
        List<Value> all = [Variable()];
        while (Accept(",")) all.Add(Variable());
        return all;
    }

    private List<Value> Expressions()
    {
        List<Value> all = [Expression()];
        while (Accept(",")) all.Add(Expression());
        return all;
    }

    /// <summary>Parses the operators that bind tighter than the limit.</summary>
    private Value Expression(int limit = 0)
    {
        Descend();
        var value = Operand();
        while (Priority is var priority && priority.Left > limit)
        {
            var operation = _token;
            Advance();
            value = Binary(value, operation, Expression(priority.Right));
        }

        _depth--;
        return value;
    }

    private Value Operand()
    {
        var (first, isText) = (_token, IsAtString);
        NumberGuess? guess = null;
        if (first.Kind == TokenKind.Number) return NumberLiteral();
        if (isText) StringLiteral();
        else if (Accept("-")) guess = Expression(UnaryPriority).Guess;
        else if (Accept("not") || Accept("#")) Expression(UnaryPriority);
        else if (Symbol is "nil" or "true" or "false") Advance();
        else if (Accept("...")) _usesDots = true;
        else if (Symbol is "{") Table();
        else if (Accept("function")) FunctionBody(first);
        else return Suffixed();
        return new Value(first.Start, _previousEnd, guess, IsText: isText);
    }

    /// <summary>A name or parentheses, with their fields and calls.</summary>
    private Value Suffixed()
    {
        var first = _token;
        Value value;
        if (first.Kind == TokenKind.Name) value = Variable();
        else if (!Accept("(")) throw Error("unexpected symbol");
        else
        {
            var guess = Expression().Guess;
            ExpectClosing(")", first);
            value = new Value(first.Start, _previousEnd, guess);
        }

        while (true)
        {
            int start = _token.Start;
            bool isIndex = Symbol is "." or "[";
            if (Accept(".")) FieldName(start);
            else if (Symbol is "[") Index();
            else if (Accept(":"))
            {
                Name();
                if (!TryArguments()) throw Error("function arguments expected");
            }
            else if (!TryArguments()) return value;

            value = new Value(first.Start, _previousEnd, IsCall: !isIndex);
        }
    }

    private void Index()
    {
        Expect("[");
        Expression();
        Expect("]");
    }

    private bool TryArguments()
    {
        var first = _token;
        if (IsAtString) StringLiteral();
        else if (Symbol is "{") Table();
        else if (!Accept("(")) return false;
        else
        {
            if (Symbol is not ")") Expressions();
            ExpectClosing(")", first);
        }

        return true;
    }

    private void Table()
    {
        var first = _token;
        Expect("{");
        while (Symbol is not "}")
        {
            bool isNamed = _token.Kind == TokenKind.Name && _lexer.TextOf(_ahead ??= _lexer.Next()) is "=";
            if (isNamed || Symbol is "[")
            {
                if (isNamed) FieldName(_token.Start);
                else Index();
                Expect("=");
            }

            Expression();
            if (!Accept(",") && !Accept(";")) break;
        }

        ExpectClosing("}", first);
    }
}
