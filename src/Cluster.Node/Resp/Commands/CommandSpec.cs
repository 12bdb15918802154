namespace Cluster.Node.Resp;

internal delegate void CommandHandler(CommandRouter router, CommandArguments arguments);

/// <summary>One line of the command table, with what a connection does for it.</summary>
internal sealed class CommandSpec(
    string name, int arity, CommandTraits traits, KeyPositions keys, string syntax, string summary, CommandHandler handler)
    : CommandInfo(name, arity, traits, keys, syntax, summary)
{
    public CommandSpec(CommandInfo command, CommandHandler handler)
        : this(command.Name, command.Arity, command.Traits, command.Keys, command.Syntax, command.Summary, handler) =>
        Group = command.Group;

    public CommandHandler Handler { get; } = handler;

    /// <summary>Its index in <see cref="CommandTable.All"/>.</summary>
    public int Number { get; set; }
}
