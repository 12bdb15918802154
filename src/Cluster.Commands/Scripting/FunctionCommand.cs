using System.Text;

namespace Cluster.Commands.Scripting;

/// <summary>FUNCTION, as a shard carries it out.</summary>
internal static class FunctionCommand
{
    public static void Run(ref CommandCall call)
    {
        try
        {
            if (call.Is(1, RecentChanges.Via) && call.Count > 3) ChangeVia(ref call, call.Arguments.From(2));
            else if (call.Is(1, "LIST"u8)) List(ref call);
            else if (call.Is(1, "STATS"u8) && call.Count == 2) Stats(ref call);
            else if (call.Is(1, "DUMP"u8) && call.Count == 2) Dump(ref call);
            else if (call.Is(1, "KILL"u8) && call.Count == 2) ScriptCommands.AnswerKill(ref call);
            else Change(ref call, call.Arguments, isEcho: false);
        }
        catch (ScriptException invalid)
        {
            call.Fail(invalid.Error);
        }
    }

    /// <param name="words">The id of the client's node, then the change.</param>
    private static void ChangeVia(ref CommandCall call, scoped CommandArguments words)
    {
        var recent = new RecentChanges(call.Keys, words);
        recent.Add(isNew: Change(ref call, words, recent.CameOnlyThroughOthers));
    }

    /// <summary>Returns false if it has changed nothing.</summary>
    /// <param name="isEcho">It is no error that the change is made already.</param>
    private static bool Change(ref CommandCall call, scoped CommandArguments words, bool isEcho)
    {
        var stored = new StoredLibraries(call.Keys);
        if (words.Is(1, "LOAD"u8) && words.Count >= 3) Load(ref call, words, stored, isEcho);
        else if (words.Is(1, "DELETE"u8) && words.Count == 3) Delete(ref call, words[2], stored, isEcho);
        else if (words.Is(1, "FLUSH"u8) && words.Count <= 3) Flush(ref call, words, stored);
        else if (words.Is(1, "RESTORE"u8) && words.Count is 3 or 4) Restore(ref call, words, stored, isEcho);
        else throw new ScriptException($"ERR unknown subcommand or wrong number of arguments for '{words.Text(1)}'. Try FUNCTION HELP.");
        return stored.HasChanged;
    }

    private static void Load(ref CommandCall call, scoped CommandArguments words, StoredLibraries stored, bool isEcho)
    {
        for (int i = 2; i < words.Count - 1; i++)
            if (!words.Is(i, "REPLACE"u8)) throw new ScriptException($"ERR Unknown option given: {words.Text(i)}");
        var source = words[^1];
        string name = Shebang.NameOfLibrary(source);
        var old = stored.Find(name);
        if (old is null || words.Count > 3) stored.Change(old is null ? [] : [old], [(name, Compile(call.Keys, source))]);
        else if (!isEcho || !StoredLibraries.HasSource(call.Keys, old, source))
            throw new ScriptException($"ERR Library '{name}' already exists");
        call.Reply.Bulk(name);
    }

    private static CompiledCode Compile(Keyspace keys, ReadOnlySpan<byte> source)
    {
        using var lease = keys.Scripts.Rent(keys);
        var library = lease.Engine.LoadLibrary(source);
        keys.Scripts.Log(lease.Engine.Logged);
        return library;
    }

    private static void Delete(ref CommandCall call, scoped ReadOnlySpan<byte> name, StoredLibraries stored, bool isEcho)
    {
        var library = name.Length <= Shebang.NameLengthMax ? stored.Find(Encoding.Latin1.GetString(name)) : null;
        if (library is not null) stored.Change([library], []);
        else if (!isEcho) throw new ScriptException("ERR Library not found");
        call.Reply.Ok();
    }

    private static void Flush(ref CommandCall call, scoped CommandArguments words, StoredLibraries stored)
    {
        if (!ScriptCommands.HasFlushMode(words)) throw new ScriptException("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
        stored.Change(stored.All, []);
        call.Reply.Ok();
    }

    private static void List(ref CommandCall call)
    {
        bool withCode = false;
        int pattern = 0;
        for (int i = 2; i < call.Count; i++)
        {
            if (!withCode && call.Is(i, "WITHCODE"u8)) withCode = true;
            else if (pattern > 0 || !call.Is(i, "LIBRARYNAME"u8))
                throw new ScriptException($"ERR Unknown argument {call.Arguments.Text(i)}");
            else if ((pattern = ++i) == call.Count) throw new ScriptException("ERR library name argument was not given");
        }

        byte[] glob = pattern == 0 ? [(byte)'*'] : Lowered(Encoding.Latin1.GetString(call[pattern]));
        int mark = call.BeginArray(), count = 0;
        foreach (var library in new StoredLibraries(call.Keys, isShared: true).All)
        {
            call.Keys.Spend(1 + (long)glob.Length * library.Name.Length / 64);
            if (!GlobPattern.Matches(glob, Lowered(library.Name))) continue;
            Describe(ref call.Reply, library, withCode ? StoredLibraries.ReadSource(call.Keys, library.Name) : null);
            count++;
        }

        call.EndArray(mark, count);
    }

    private static byte[] Lowered(string text) => Encoding.Latin1.GetBytes(text.ToLowerInvariant());

    private static void Describe(ref RespOutput reply, LibraryInfo library, byte[]? source)
    {
        reply.MapHeader(source is null ? 3 : 4);
        reply.Bulk("library_name"u8);
        reply.Bulk(library.Name);
        reply.Bulk("engine"u8);
        reply.Bulk("LUA"u8);
        reply.Bulk("functions"u8);
        reply.ArrayHeader(library.Functions.Length);
        foreach (var function in library.Functions)
        {
            reply.MapHeader(3);
            reply.Bulk("name"u8);
            reply.Bulk(function.Name);
            reply.Bulk("description"u8);
            if (function.Description is null) reply.Nil();
            else reply.Bulk(Encoding.Latin1.GetBytes(function.Description));
            reply.Bulk("flags"u8);
            reply.SetHeader(int.PopCount((int)function.Flags));
            foreach (string flag in Shebang.FlagNames)
                if (function.Flags.HasFlag(Shebang.FlagOf(flag))) reply.Simple(flag);
        }

        if (source is null) return;
        reply.Bulk("library_code"u8);
        reply.Bulk(source);
    }

    /// <summary>A shard runs one command at a time. A node reports a long function itself.</summary>
    private static void Stats(ref CommandCall call)
    {
        var libraries = new StoredLibraries(call.Keys, isShared: true).All;
        ref var reply = ref call.Reply;
        reply.MapHeader(2);
        reply.Bulk("running_script"u8);
        reply.Nil();
        reply.Bulk("engines"u8);
        reply.MapHeader(1);
        reply.Bulk("LUA"u8);
        reply.MapHeader(2);
        reply.Bulk("libraries_count"u8);
        reply.Integer(libraries.Count);
        reply.Bulk("functions_count"u8);
        reply.Integer(libraries.Sum(library => library.Functions.Length));
    }

    private static void Dump(ref CommandCall call)
    {
        var keys = call.Keys;
        var sources = new StoredLibraries(keys, isShared: true).All.Select(library => StoredLibraries.ReadSource(keys, library.Name));
        call.Reply.Bulk(FunctionDump.Write(keys, sources.OfType<byte[]>()));
    }

    private static void Restore(ref CommandCall call, scoped CommandArguments words, StoredLibraries stored, bool isEcho)
    {
        bool flushes = words.Count == 4 && words.Is(3, "FLUSH"u8), replaces = words.Count == 4 && words.Is(3, "REPLACE"u8);
        if (words.Count == 4 && !flushes && !replaces && !words.Is(3, "APPEND"u8))
            throw new ScriptException("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
        var keys = call.Keys;
        List<LibraryInfo> deleted = flushes ? [.. stored.All] : [];
        List<(string, CompiledCode)> added = [];
        foreach (byte[] source in FunctionDump.Read(keys, words[2]))
        {
            string name = Shebang.NameOfLibrary(source);
            var old = stored.Find(name);
            // A copy from shard 0 has all libraries, of which most are here already.
            if (old is not null && StoredLibraries.HasSource(keys, old, source) && (flushes ? deleted.Remove(old) : isEcho)) continue;
            if (replaces && old is not null) deleted.Add(old);
            added.Add((name, Compile(keys, source)));
        }

        stored.Change(deleted, added);
        call.Reply.Ok();
    }
}
