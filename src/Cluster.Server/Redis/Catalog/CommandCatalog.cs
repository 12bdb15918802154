using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Json;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Catalog;

/// <summary>COMMAND: the command table in the form of Redis 7. Cluster clients find the keys of a command with it.</summary>
internal static class CommandCatalog
{
    /// <summary>A description with subcommands is up to a thousand times as long as the name that asks for it.</summary>
    private const int NamesMax = 10_000;

    private static readonly (CommandTraits Trait, string Name)[] Flags =
    [
        (CommandTraits.Write, "write"), (CommandTraits.ReadOnly, "readonly"), (CommandTraits.Admin, "admin"),
        (CommandTraits.NoScript, "noscript"), (CommandTraits.Blocking, "blocking"), (CommandTraits.Loading, "loading"),
        (CommandTraits.Fast, "fast"), (CommandTraits.NoAuth, "no_auth"), (CommandTraits.NoMulti, "no_multi"),
    ];

    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count == 1 || arguments.Is(1, "INFO"u8)) Info(ref output, arguments);
        else if (arguments.Is(1, "COUNT"u8)) output.Integer(CommandTable.All.Length);
        else if (arguments.Is(1, "LIST"u8)) List(ref output, arguments);
        else if (arguments.Is(1, "DOCS"u8)) CommandDocs.Write(ref output, arguments);
        else if (arguments.Is(1, "GETKEYS"u8)) Keys(ref output, arguments.From(2), withFlags: false);
        else if (arguments.Is(1, "GETKEYSANDFLAGS"u8)) Keys(ref output, arguments.From(2), withFlags: true);
        else Subcommands.HelpOrRefuse(ref output, "command", arguments);
    }

    private static void Info(ref RespOutput output, CommandArguments arguments)
    {
        if (arguments.Count - 2 > NamesMax)
        {
            output.Error($"ERR COMMAND INFO takes at most {NamesMax} names");
            return;
        }

        List<CommandSpec?> wanted = arguments.Count <= 2 ? [.. CommandTable.All] : [];
        for (int i = 2; i < arguments.Count; i++) wanted.Add(CommandTable.FindByFullName(arguments.Text(i)));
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
        bool Passes(CommandSpec spec) => filter switch
        {
            "MODULE" => spec.Group == CommandGroup.Json && value.Equals(JsonCommands.ModuleName, StringComparison.OrdinalIgnoreCase),
            "ACLCAT" => spec.IsIn(AclCategories.Find(value)),
            "PATTERN" => GlobPattern.Matches(Encoding.ASCII.GetBytes(value), spec.NameBytes),
            _ => true,
        };
        output.Texts([.. CommandTable.WithSubcommands.Where(Passes).Select(spec => spec.Name)]);
    }

    private static void Keys(ref RespOutput output, CommandArguments asked, bool withFlags)
    {
        if (CommandTable.Find(asked[0])?.Resolve(asked) is not { } spec) output.Error("ERR Invalid command specified"u8);
        else if (spec.Keys == KeyPositions.NoKey || spec.Group == CommandGroup.PubSub)
            output.Error("ERR The command has no key arguments"u8);
        else if (!spec.Accepts(asked.Count)) output.Error("ERR Invalid number of arguments specified for command"u8);
        else if (spec.Keys.Find(asked, []) is var keys && keys.Count == 0 && spec.Group != CommandGroup.Scripting)
            output.Error("ERR Invalid arguments specified for command"u8);
        else
        {
            var (first, others) = KeyUses.Of(spec, asked);
            output.ArrayHeader(keys.Count);
            for (int i = 0; i < keys.Count; i++)
            {
                if (withFlags) output.ArrayHeader(2);
                output.Bulk(asked[keys[i]]);
                if (withFlags) output.Flags(KeyUses.NamesOf(i == 0 ? first : others));
            }
        }
    }

    private static void Describe(ref RespOutput output, CommandSpec spec)
    {
        // The keys of a command with subcommands are described by those.
        bool isContainer = spec.Subcommands.Length > 0;
        var keys = isContainer ? KeyPositions.NoKey : KeySpecifications.PositionsOf(spec);
        var flags = Flags.Where(flag => spec.Traits.HasFlag(flag.Trait)).Select(flag => flag.Name).ToList();
        if (!AclCategories.WritesItself(spec)) flags.Remove("write");
        if (spec.AddsData) flags.Insert(flags.IndexOf("write") + 1, "denyoom");
        if (spec.Group == CommandGroup.PubSub && !isContainer && spec.Name != "pubsub|help") flags.Add("pubsub");
        if (keys.IsMovable || keys.HasPatterns) flags.Add("movablekeys");
        output.ArrayHeader(10);
        output.Bulk(spec.NameBytes);
        output.Integer(spec.Arity);
        output.Flags(flags);
        output.Integer(keys.First);
        output.Integer(keys.Last);
        output.Integer(keys.First == 0 ? 0 : keys.Step);
        output.Flags([.. AclCategories.All.Where(entry => spec.IsIn(entry.Category)).Select(entry => "@" + entry.Name)]);
        output.SetHeader(0); // tips
        if (isContainer) output.SetHeader(0);
        else KeySpecifications.Write(ref output, spec);
        if (isContainer) output.ArrayHeader(spec.Subcommands.Length);
        else output.SetHeader(0);
        foreach (var subcommand in spec.Subcommands) Describe(ref output, subcommand);
    }
}
