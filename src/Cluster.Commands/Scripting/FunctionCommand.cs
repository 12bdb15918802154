using System.Text;

namespace Cluster.Commands.Scripting;

/// <summary>FUNCTION, as one shard carries it out on its copy of the libraries.</summary>
internal static class FunctionCommand
{
    public static void Run(ref CommandCall call)
    {
        try
        {
            if (call.Is(1, "LOAD"u8) && call.Count >= 3) Load(ref call);
            else if (call.Is(1, "DELETE"u8) && call.Count == 3) Delete(ref call);
            else if (call.Is(1, "FLUSH"u8) && call.Count <= 3) Flush(ref call);
            else if (call.Is(1, "LIST"u8)) List(ref call);
            else if (call.Is(1, "STATS"u8) && call.Count == 2) Stats(ref call);
            else if (call.Is(1, "DUMP"u8) && call.Count == 2) Dump(ref call);
            else if (call.Is(1, "RESTORE"u8) && call.Count is 3 or 4) Restore(ref call);
            else if (call.Is(1, "KILL"u8) && call.Count == 2) ScriptCommands.AnswerKill(ref call);
            else ScriptCommands.FailSubcommand(ref call);
        }
        catch (ScriptException invalid)
        {
            call.Fail(invalid.Error);
        }
    }

    private static void Load(ref CommandCall call)
    {
        for (int i = 2; i < call.Count - 1; i++)
            if (!call.Is(i, "REPLACE"u8)) throw new ScriptException($"ERR Unknown option given: {call.Arguments.Text(i)}");
        var source = call[call.Count - 1];
        string name = Shebang.NameOfLibrary(source);
        var stored = new StoredLibraries(call.Keys);
        var old = stored.Find(name);
        if (old is not null && call.Count == 3) throw new ScriptException($"ERR Library '{name}' already exists");
        stored.Change(old is null ? [] : [old], [(name, Compile(call.Keys, source))]);
        call.Reply.Bulk(name);
    }

    private static CompiledCode Compile(Keyspace keys, ReadOnlySpan<byte> source)
    {
        using var lease = keys.Scripts.Rent(keys);
        var library = lease.Engine.LoadLibrary(source);
        keys.Scripts.Log(lease.Engine.Logged);
        return library;
    }

    private static void Delete(ref CommandCall call)
    {
        var stored = new StoredLibraries(call.Keys);
        var library = call[2].Length <= Shebang.NameLengthMax ? stored.Find(Encoding.Latin1.GetString(call[2])) : null;
        stored.Change([library ?? throw new ScriptException("ERR Library not found")], []);
        call.Reply.Ok();
    }

    private static void Flush(ref CommandCall call)
    {
        if (!ScriptCommands.HasFlushMode(call.Arguments))
            throw new ScriptException("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
        var stored = new StoredLibraries(call.Keys);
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
        foreach (var library in new StoredLibraries(call.Keys).All)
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
        var libraries = new StoredLibraries(call.Keys).All;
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
        var sources = new StoredLibraries(keys).All.Select(library => StoredLibraries.ReadSource(keys, library.Name));
        call.Reply.Bulk(FunctionDump.Write(keys, sources));
    }

    private static void Restore(ref CommandCall call)
    {
        bool flushes = call.Count == 4 && call.Is(3, "FLUSH"u8), replaces = call.Count == 4 && call.Is(3, "REPLACE"u8);
        if (call.Count == 4 && !flushes && !replaces && !call.Is(3, "APPEND"u8))
            throw new ScriptException("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
        var keys = call.Keys;
        var stored = new StoredLibraries(keys);
        List<LibraryInfo> deleted = flushes ? [.. stored.All] : [];
        List<(string, CompiledCode)> added = [];
        foreach (byte[] source in FunctionDump.Read(keys, call[2]))
        {
            string name = Shebang.NameOfLibrary(source);
            var old = stored.Find(name);
            // A copy from shard 0 has all libraries, of which most are here already.
            if (flushes && old is not null && StoredLibraries.HasSource(keys, old, source) && deleted.Remove(old)) continue;
            if (replaces && old is not null) deleted.Add(old);
            added.Add((name, Compile(keys, source)));
        }

        stored.Change(deleted, added);
        call.Reply.Ok();
    }
}
