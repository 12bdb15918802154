namespace Cluster.Commands.Scripting.Libraries;

/// <summary>The functions of `string` that take a pattern.</summary>
internal static class PatternLibrary
{
    public static readonly (string, LuaFunction)[] Functions =
    [
        ("find", lua => Search(lua, wantsPosition: true)),
        ("match", lua => Search(lua, wantsPosition: false)),
        ("gsub", Substitute),
        ("matchFrom", MatchFrom),
    ];

    private static int Search(LuaStack lua, bool wantsPosition)
    {
        var text = lua.CheckBytes(1);
        var pattern = lua.CheckBytes(2);
        int start = (int)Math.Clamp(StringLibrary.Position(lua.OptionalInteger(3, 1), text.Length) - 1, 0, text.Length);
        lua.SpendBytes(pattern.Length);
        if (wantsPosition && (lua.IsTrue(4) || !pattern.ContainsAny("^$*+?.([%-"u8))) return FindPlain(lua, text, pattern, start);

        bool isAnchored = pattern is [(byte)'^', ..];
        var matcher = new PatternMatcher(lua, text, isAnchored ? pattern[1..] : pattern);
        for (int last = isAnchored ? start : text.Length; start <= last; start++)
        {
            int end = matcher.MatchAt(start);
            if (end == PatternMatcher.NoMatch) continue;
            if (!wantsPosition) return matcher.PushCaptures(start, end);
            return lua.Push(start + 1) + lua.Push(end) + matcher.PushCaptures(start, end, orWhole: false);
        }

        return lua.PushNil();
    }

    private static int FindPlain(LuaStack lua, ReadOnlySpan<byte> text, ReadOnlySpan<byte> wanted, int start)
    {
        // One search for a long string could take quadratic time without counting it.
        var prefix = wanted[..Math.Min(wanted.Length, 16)];
        for (; ; start++)
        {
            int skipped = text[start..].IndexOf(prefix);
            lua.SpendBytes(skipped < 0 ? text.Length - start : skipped + wanted.Length);
            if (skipped < 0) return lua.PushNil();
            start += skipped;
            if (text[start..].StartsWith(wanted)) return lua.Push(start + 1) + lua.Push(start + wanted.Length);
        }
    }

    /// <summary>One step of gmatch. Returns the offset for the next step and the captures, or nothing.</summary>
    private static int MatchFrom(LuaStack lua)
    {
        var text = lua.Bytes(1);
        var matcher = new PatternMatcher(lua, text, lua.Bytes(2));
        for (int start = (int)lua.Number(3); start <= text.Length; start++)
        {
            int end = matcher.MatchAt(start);
            if (end != PatternMatcher.NoMatch) return lua.Push(Math.Max(end, start + 1)) + matcher.PushCaptures(start, end);
        }

        return 0;
    }

    private static int Substitute(LuaStack lua)
    {
        var text = lua.CheckBytes(1);
        var pattern = lua.CheckBytes(2);
        if (!lua.IsText(3) && lua.TypeAt(3) is not (LuaType.Table or LuaType.Function))
            throw new LuaArgumentException(3, "string/function/table expected");
        long most = lua.OptionalInteger(4, text.Length + 1L);
        bool isAnchored = pattern is [(byte)'^', ..];
        var matcher = new PatternMatcher(lua, text, isAnchored ? pattern[1..] : pattern);
        int count = 0, copied = 0;
        for (int at = 0; count < most && at <= (isAnchored ? 0 : text.Length); at++)
        {
            int end = matcher.MatchAt(at);
            if (end == PatternMatcher.NoMatch) continue;
            count++;
            lua.Buffer.Append(text[copied..at]);
            if (lua.IsText(3)) AppendTemplate(lua, in matcher, at, end);
            else if (!TryAppendResult(lua, in matcher, at, end)) return lua.Raise();
            copied = end;
            at = Math.Max(at, end - 1);
        }

        lua.Buffer.Append(text[copied..]);
        return lua.PushBuffer() + lua.Push(count);
    }

    private static void AppendTemplate(LuaStack lua, in PatternMatcher matcher, int start, int end)
    {
        var rest = lua.CheckBytes(3);
        for (; rest.IndexOf((byte)'%') is >= 0 and var percent; rest = rest[Math.Min(percent + 2, rest.Length)..])
        {
            lua.Spend();
            lua.Buffer.Append(rest[..percent]);
            byte code = percent + 1 < rest.Length ? rest[percent + 1] : (byte)0;
            if (code == '0') lua.Buffer.Append(lua.Bytes(1)[start..end]);
            else if (!char.IsAsciiDigit((char)code)) lua.Buffer.Append(code);
            else
            {
                matcher.PushCapture(code - '1', start, end);
                lua.Buffer.Append(lua.CheckBytes(lua.Top));
                lua.Pop();
            }
        }

        lua.Spend();
        lua.Buffer.Append(rest);
    }

    /// <summary>Returns false if the function or the table's metamethod raised an error, which is then on the stack.</summary>
    private static bool TryAppendResult(LuaStack lua, in PatternMatcher matcher, int start, int end)
    {
        bool isTable = lua.TypeAt(3) == LuaType.Table;
        if (isTable) lua.Push(LuaSlot.Index);
        lua.PushCopy(3);
        if (isTable) matcher.PushCapture(0, start, end);
        if (!lua.TryCall(isTable ? 2 : matcher.PushCaptures(start, end), 1)) return false;
        if (lua.IsTrue(-1) && !lua.IsText(-1)) throw new LuaException($"invalid replacement value (a {lua.TypeName(-1)})");
        var replacement = lua.IsTrue(-1) ? lua.CheckBytes(lua.Top) : lua.Bytes(1)[start..end];
        lua.Buffer.Append(replacement);
        lua.Spend(2);
        lua.Pop();
        return true;
    }
}
