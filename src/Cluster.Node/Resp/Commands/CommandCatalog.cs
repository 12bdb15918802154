using System.Text;
using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

/// <summary>COMMAND: the command table in the form of Redis 7. Cluster clients find the keys of a command with it.</summary>
internal static class CommandCatalog
{
    /// <summary>A description is fifty times as long as the name that asks for it.</summary>
    private const int NamesMax = 10_000;

    private static readonly (CommandTraits Trait, string Name)[] Flags =
    [
        (CommandTraits.Write, "write"), (CommandTraits.ReadOnly, "readonly"), (CommandTraits.Fast, "fast"), (CommandTraits.Admin, "admin"),
        (CommandTraits.Loading, "loading"), (CommandTraits.NoMulti, "no_multi"), (CommandTraits.NoAuth, "no_auth"),
    ];

    public static void Command(CommandRouter router, CommandArguments arguments)
    {
        int from = router.Round.LocalLength;
        var output = router.Round.BeginLocal();
        if (arguments.Count == 1 || arguments.Is(1, "INFO"u8)) Info(ref output, arguments);
        else if (arguments.Is(1, "COUNT"u8) && arguments.Count == 2) output.Integer(CommandTable.All.Length);
        else if (arguments.Is(1, "LIST"u8)) List(ref output, arguments);
        else if (arguments.Is(1, "DOCS"u8)) CommandDocs.Write(ref output, arguments);
        else if (arguments.Is(1, "GETKEYS"u8) && arguments.Count > 2) Keys(ref output, arguments);
        else Subcommands.HelpOrRefuse(ref output, "command", arguments);
        output.Flush();
        router.Round.EndLocal(from);
    }

    private static void Info(ref RespOutput output, CommandArguments arguments)
    {
        if (arguments.Count - 2 > NamesMax)
        {
            output.Error($"ERR COMMAND INFO takes at most {NamesMax} names");
            return;
        }

        List<CommandSpec?> wanted = arguments.Count <= 2 ? [.. CommandTable.All] : [];
        for (int i = 2; i < arguments.Count; i++) wanted.Add(CommandTable.Find(arguments[i]));
        output.ArrayHeader(wanted.Count);
        foreach (var spec in wanted)
        {
            if (spec is null) output.Nil();
            else Describe(ref output, spec);
        }
    }

    /// <summary>COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]</summary>
    private static void List(ref RespOutput output, CommandArguments arguments)
    {
        string filter = arguments.Count == 5 && arguments.Is(2, "FILTERBY"u8) ? arguments.Text(3).ToUpperInvariant() : "";
        if (arguments.Count > 2 && filter is not ("MODULE" or "ACLCAT" or "PATTERN"))
        {
            output.Error("ERR syntax error"u8);
            return;
        }

        string value = arguments.Text(arguments.Count - 1).ToLowerInvariant();
        var names = CommandTable.All
            .Where(spec => filter != "MODULE" && (filter != "ACLCAT" || Categories(spec).Contains("@" + value)))
            .SelectMany(spec => Subcommands.Of(spec.Name).Select(subcommand => $"{spec.Name}|{subcommand}").Prepend(spec.Name))
            .Where(name => filter != "PATTERN" || GlobPattern.Matches(Encoding.ASCII.GetBytes(value), Encoding.ASCII.GetBytes(name)))
            .ToList();
        output.ArrayHeader(names.Count);
        foreach (string name in names) output.Bulk(name);
    }

    private static void Keys(ref RespOutput output, CommandArguments arguments)
    {
        int count = arguments.Count - 2;
        if (CommandTable.Find(arguments[2]) is not { } spec) output.Error("ERR Invalid command specified"u8);
        else if (spec.Keys.First == 0) output.Error("ERR The command has no key arguments"u8);
        else if (!spec.Accepts(count)) output.Error("ERR Invalid number of arguments specified for command"u8);
        else
        {
            int last = spec.Keys.Last < 0 ? count + spec.Keys.Last : spec.Keys.Last;
            output.ArrayHeader((last - spec.Keys.First) / spec.Keys.Step + 1);
            for (int i = spec.Keys.First; i <= last; i += spec.Keys.Step) output.Bulk(arguments[2 + i]);
        }
    }

    private static void Describe(ref RespOutput output, CommandSpec spec)
    {
        output.ArrayHeader(10);
        output.Bulk(spec.NameBytes);
        output.Integer(spec.Arity);
        Words(ref output, [.. Flags.Where(flag => spec.Traits.HasFlag(flag.Trait)).Select(flag => flag.Name)]);
        output.Integer(spec.Keys.First);
        output.Integer(spec.Keys.Last);
        output.Integer(spec.Keys.Step);
        Words(ref output, Categories(spec));
        output.SetHeader(0); // tips
        output.SetHeader(spec.Keys.First == 0 ? 0 : 1);
        if (spec.Keys.First > 0) KeySpecification(ref output, spec);
        output.SetHeader(0); // subcommands: none has keys
    }

    private static void KeySpecification(ref RespOutput output, CommandSpec spec)
    {
        output.MapHeader(3);
        output.Bulk("flags"u8);
        Words(ref output, [spec.Traits.HasFlag(CommandTraits.Write) ? "RW" : "RO"]);
        Search(ref output, "begin_search", "index", [("index", spec.Keys.First)]);
        int last = spec.Keys.Last < 0 ? spec.Keys.Last : spec.Keys.Last - spec.Keys.First;
        Search(ref output, "find_keys", "range", [("lastkey", last), ("keystep", spec.Keys.Step), ("limit", 0)]);
    }

    private static void Search(ref RespOutput output, string name, string type, (string Name, int Value)[] fields)
    {
        output.Bulk(name);
        output.MapHeader(2);
        output.Bulk("type"u8);
        output.Bulk(type);
        output.Bulk("spec"u8);
        output.MapHeader(fields.Length);
        foreach (var field in fields)
        {
            output.Bulk(field.Name);
            output.Integer(field.Value);
        }
    }

    private static List<string> Categories(CommandSpec spec)
    {
        var categories = new List<string>();
        if (spec.Traits.HasFlag(CommandTraits.Write)) categories.Add("@write");
        if (spec.Traits.HasFlag(CommandTraits.ReadOnly)) categories.Add("@read");
        if (spec.Traits.HasFlag(CommandTraits.Admin)) categories.Add("@admin");
        if (CommandDocs.CategoryOf(spec) is { } category) categories.Add(category);
        categories.Add(spec.Traits.HasFlag(CommandTraits.Fast) ? "@fast" : "@slow");
        return categories;
    }

    private static void Words(ref RespOutput output, List<string> words)
    {
        output.SetHeader(words.Count);
        foreach (string word in words) output.Simple(word);
    }
}
