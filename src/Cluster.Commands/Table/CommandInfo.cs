using System.Text;

namespace Cluster.Commands.Table;

/// <summary>One line of the command table, without the handler. Routing, COMMAND, ACL rules and the reference derive from it.</summary>
/// <param name="arity">As Redis counts: the name included; negative = at least that many.</param>
/// <param name="syntax">The arguments after the name, like `key [NX | XX] field value [field value ...]`.</param>
internal abstract class CommandInfo(string name, int arity, CommandTraits traits, KeyPositions keys, string syntax, string summary)
{
    public string Name { get; } = name;

    public byte[] NameBytes { get; } = Encoding.ASCII.GetBytes(name);

    public int Arity { get; } = arity;

    public CommandTraits Traits { get; } = traits;

    public KeyPositions Keys { get; } = keys;

    public string Syntax { get; } = syntax;

    public string Summary { get; } = summary;

    public CommandGroup Group { get; protected set; }

    public bool IsWrite => (Traits & CommandTraits.Write) != 0;

    internal bool AddsData { get; } = MemoryRules.AddsData(name, traits, keys);

    internal KeyAccess Access { get; } = MemoryRules.AccessOf(name, traits, keys);

    /// <summary>Puts the commands into that group and returns them.</summary>
    public static T[] InGroup<T>(CommandGroup group, T[] commands) where T : CommandInfo
    {
        foreach (var command in commands) command.Group = group;
        return commands;
    }

    public bool Accepts(int arguments) => Arity >= 0 ? arguments == Arity : arguments >= -Arity;

    public bool HasAny(CommandTraits traits) => (Traits & traits) != 0;
}
