using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Access;

namespace Cluster.Server.Redis.Commands;

internal delegate void CommandHandler(CommandRouter router, CommandArguments arguments);

/// <summary>Writes the reply of a command that needs no shard.</summary>
internal delegate void LocalHandler(ref RespOutput output, CommandRouter router, CommandArguments arguments);

/// <summary>One line of the command table, with what a connection does for it.</summary>
internal sealed class CommandSpec(
    string name, int arity, CommandTraits traits, KeyPositions keys, string syntax, string summary, CommandHandler handler)
    : CommandInfo(name, arity, traits, keys, syntax, summary)
{
    public CommandSpec(CommandInfo command, CommandHandler handler)
        : this(command.Name, command.Arity, command.Traits, command.Keys, command.Syntax, command.Summary, handler) =>
        Group = command.Group;

    public CommandHandler Handler { get; } = handler;

    /// <summary>Its index in <see cref="CommandTable.WithSubcommands"/>.</summary>
    public int Number { get; set; }

    /// <summary>They are checked and counted by themselves, but routed as this command.</summary>
    public CommandSpec[] Subcommands { get; } = [.. SubcommandTable.Of(name).Select(subcommand => new CommandSpec(subcommand, handler))];

    /// <summary>Its cost can grow with the data. Redis does not call SET fast, but only because it may free a large value.</summary>
    public bool MayBeSlow => !HasAny(CommandTraits.Fast | CommandTraits.Combinable);

    /// <summary>Libraries of functions belong to no database.</summary>
    public bool NeedsDatabase => Name == "watch"
        || ((Traits & (CommandTraits.Write | CommandTraits.ReadOnly)) != 0 && !Name.StartsWith("function", StringComparison.Ordinal));

    public bool MayBeCombined => HasAny(CommandTraits.Combinable);

    /// <summary>The log may block, so these count as lengthy.</summary>
    public bool IsAudited { get; } = AuditLog.Covers(name, traits);

    public bool IsLengthy(CommandArguments arguments) =>
        HasAny(CommandTraits.Lengthy) || (Resolve(arguments) is { } named && (named.IsAudited || named.HasAny(CommandTraits.Lengthy)));

    public bool IsIn(AclCategory category) => (AclCategories.Of(this) & category) != 0;

    /// <summary>The subcommand that the arguments name, or this command if they name none. Null if the subcommand is unknown.</summary>
    public CommandSpec? Resolve(CommandArguments arguments) =>
        Subcommands.Length == 0 || arguments.Count < 2 ? this : FindSubcommand(arguments[1]);

    public CommandSpec? FindSubcommand(ReadOnlySpan<byte> word)
    {
        foreach (var subcommand in Subcommands)
            if (Ascii.EqualsIgnoreCase(word, subcommand.NameBytes.AsSpan(NameBytes.Length + 1))) return subcommand;
        return null;
    }
}
