namespace Cluster.Commands.Scripting;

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
        else if (!IsAtBlockEnd && Symbol is not ";") Expressions();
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
        Variables();
        if (!Accept("=") && !Accept("in")) throw Error("'=' or 'in' expected");
        Expressions();
        DoBlock(first);
    }

    private void Local()
    {
        var first = _token;
        if (Accept("function"))
        {
            Variable();
            FunctionBody(first);
            return;
        }

        Variables();
        if (Accept("=")) Expressions();
    }

    private void NamedFunction(Token first)
    {
        Variable();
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
            Variable();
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
        if (Suffixed()) return;
        while (Accept(",")) Suffixed();
        Expect("=");
        Expressions();
    }

    private void Variables()
    {
        do Variable();
        while (Accept(","));
    }

    private void Expressions()
    {
        do Expression();
        while (Accept(","));
    }

    /// <summary>Parses the operators that bind tighter than the limit. Returns true if the value needs no conversion for `..`.</summary>
    private bool Expression(int limit = 0)
    {
        Descend();
        int start = _token.Start;
        bool isText = IsAtString;
        if (Accept("not") || Accept("-") || Accept("#")) Expression(UnaryPriority);
        else Operand();

        while (Priority is var priority && priority.Left > limit)
        {
            var (operation, leftEnd) = (_token, _previousEnd);
            Advance();
            var right = _token;
            bool isRightText = Expression(priority.Right);
            var symbol = _lexer.TextOf(operation);
            if (symbol is "..")
            {
                if (!isText) WrapInCall($" {ToText}(", start, leftEnd);
                if (!isRightText) WrapInCall($" {ToText}(", right.Start, _previousEnd);
            }
            else if (symbol is "%")
            {
                Replace(operation.Start, operation.End, ",");
                WrapInCall($" {Modulo}(", start, _previousEnd);
            }
            else if (symbol is "<" or ">" or "<=" or ">=" && (right.Kind != TokenKind.Number || right.End != _previousEnd))
                WrapInCall($" {Ordered}(", right.Start, _previousEnd);

            isText = symbol is "..";
        }

        _depth--;
        return isText;
    }

    private void Operand()
    {
        var first = _token;
        if (first.Kind == TokenKind.Number) NumberLiteral();
        else if (IsAtString) StringLiteral();
        else if (Symbol is "nil" or "true" or "false") Advance();
        else if (Accept("...")) _usesDots = true;
        else if (Symbol is "{") Table();
        else if (Accept("function")) FunctionBody(first);
        else Suffixed();
    }

    /// <summary>A name or parentheses, with their fields and calls. Returns true if it ends with a call.</summary>
    private bool Suffixed()
    {
        var first = _token;
        if (first.Kind == TokenKind.Name) Variable();
        else if (!Accept("(")) throw Error("unexpected symbol");
        else
        {
            Expression();
            ExpectClosing(")", first);
        }

        for (bool isCall = false; ;)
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
            else if (!TryArguments()) return isCall;

            isCall = !isIndex;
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
