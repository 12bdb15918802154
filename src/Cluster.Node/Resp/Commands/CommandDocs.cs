namespace Cluster.Node.Resp;

/// <summary>COMMAND DOCS [name …]: the summaries that redis-cli shows as help.</summary>
internal static class CommandDocs
{
    /// <summary>The ACL category of the command's group, if it has one.</summary>
    public static string? CategoryOf(CommandSpec spec) => spec.Group switch
    {
        CommandGroup.String => "@string",
        CommandGroup.Generic => "@keyspace",
        CommandGroup.Transactions => "@transaction",
        CommandGroup.Connection => "@connection",
        _ => null,
    };

    public static void Write(ref RespOutput output, CommandArguments arguments)
    {
        var wanted = new List<CommandSpec>();
        if (arguments.Count == 2) wanted.AddRange(CommandTable.All);
        for (int i = 2; i < arguments.Count; i++)
            if (CommandTable.Find(arguments[i]) is { } spec && !wanted.Contains(spec)) wanted.Add(spec);

        output.MapHeader(wanted.Count);
        foreach (var spec in wanted)
        {
            output.Bulk(spec.NameBytes);
            var syntax = CommandSyntax.Of(spec);
            output.MapHeader(syntax.Length == 0 ? 3 : 4);
            output.Bulk("summary"u8);
            output.Bulk(spec.Summary);
            output.Bulk("since"u8);
            output.Bulk("1.0.0"u8);
            output.Bulk("group"u8);
            output.Bulk(spec.Group.ToString().ToLowerInvariant());
            if (syntax.Length > 0) CommandSyntax.Write(ref output, syntax);
        }
    }
}
