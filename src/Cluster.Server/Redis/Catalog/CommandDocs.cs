using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Catalog;

/// <summary>COMMAND DOCS [name …]: the summaries and arguments that redis-cli shows as help.</summary>
internal static class CommandDocs
{
    public static void Write(ref RespOutput output, CommandArguments arguments)
    {
        List<CommandSpec> wanted = arguments.Count == 2 ? [.. CommandTable.All] : [];
        for (int i = 2; i < arguments.Count; i++)
            if (CommandTable.FindByFullName(arguments.Text(i)) is { } spec && !wanted.Contains(spec)) wanted.Add(spec);
        Write(ref output, wanted);
    }

    public static string NameOf(CommandGroup group) => group == CommandGroup.SortedSet ? "sorted-set" : group.ToString().ToLowerInvariant();

    private static void Write(ref RespOutput output, IReadOnlyCollection<CommandSpec> commands)
    {
        output.MapHeader(commands.Count);
        foreach (var spec in commands)
        {
            var syntax = spec.Subcommands.Length > 0 ? [] : CommandSyntax.Parse(spec.Syntax);
            output.Bulk(spec.NameBytes);
            output.MapHeader(syntax.Length + spec.Subcommands.Length > 0 ? 4 : 3);
            output.Pair("summary", spec.Summary);
            output.Pair("since", "1.0.0");
            output.Pair("group", NameOf(spec.Group));
            int keys = 0;
            if (syntax.Length > 0) Write(ref output, syntax, ref keys, Math.Max(0, KeySpecifications.Of(spec).Count - 1));
            if (spec.Subcommands.Length == 0) continue;
            output.Bulk("subcommands"u8);
            Write(ref output, spec.Subcommands);
        }
    }

    /// <param name="keys">The key arguments so far. They take the key specifications in order.</param>
    private static void Write(ref RespOutput output, SyntaxArgument[] arguments, ref int keys, int lastSpecification)
    {
        output.Bulk("arguments"u8);
        output.ArrayHeader(arguments.Length);
        foreach (var argument in arguments)
        {
            bool isKey = argument.Type == "key";
            output.MapHeader(3 + (isKey ? 1 : 0) + (argument.Token is null ? 0 : 1) + (argument.Parts.Length == 0 ? 0 : 1));
            output.Pair("name", argument.Name);
            output.Pair("type", argument.Type);
            if (isKey) output.Pair("key_spec_index", Math.Min(keys++, lastSpecification));
            if (argument.Token is { } token) output.Pair("token", token);
            var flags = new List<string>();
            if (argument.IsOptional) flags.Add("optional");
            if (argument.IsMultiple) flags.Add("multiple");
            if (argument.RepeatsToken) flags.Add("multiple_token");
            output.Bulk("flags"u8);
            output.Flags(flags);
            if (argument.Parts.Length > 0) Write(ref output, argument.Parts, ref keys, lastSpecification);
        }
    }
}
