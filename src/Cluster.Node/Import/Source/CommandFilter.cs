using Cluster.Commands.Access;
using Cluster.Commands.Table;

namespace Cluster.Node.Import.Source;

/// <summary>What a command means for the selected keys.</summary>
internal enum Relevance
{
    /// <summary>It changes none of them.</summary>
    None,

    /// <summary>It uses no other key.</summary>
    Whole,

    /// <summary>Another command has the same effect on them.</summary>
    Part,

    /// <summary>Its effect on them depends on other keys.</summary>
    Dependent,
}

/// <summary>Applies a <see cref="Selection"/> to commands. Each has succeeded at the source, so its conditions were met.</summary>
internal sealed class CommandFilter(Selection selection)
{
    private readonly List<int> _keys = [], _wanted = [];

    /// <param name="fits">False if only the first arguments are known.</param>
    /// <param name="part">Gets the other command of <see cref="Relevance.Part"/>.</param>
    public Relevance Judge(DataCommand? command, CommandArguments arguments, long database, bool fits, ArgumentList part)
    {
        if (selection.IsAll || command?.Name is "flushall" or "function" or "script") return Relevance.Whole;
        if (command?.Name is "eval" or "evalsha") return Relevance.Dependent;
        if (command is null || command.Name == "flushdb" || !fits || !command.Accepts(arguments.Count))
        {
            bool mayMatch = !(command?.Keys.IsSingle ?? ModuleKeys.ChangesOnlyThose(arguments));
            for (int i = 1; i < arguments.Count; i++) mayMatch |= selection.Matches(arguments[i]);
            return mayMatch && selection.Has(database) ? Relevance.Whole : Relevance.None;
        }

        var (at, end) = CommandReader.DatabasesIn(command, arguments);
        long target = at > 0 ? CommandReader.NumberOf(arguments[end - 1]) : database;
        if (command.Name == "swapdb")
        {
            return selection.Has(CommandReader.NumberOf(arguments[1])) != selection.Has(target) ? Relevance.Dependent
                : selection.Has(target) ? Relevance.Whole : Relevance.None;
        }

        command.Keys.Find(arguments, _keys);
        if (command.Name == "move") _keys.Add(1);
        var (uses, changes) = (KeyUses.Of(command), false);
        _wanted.Clear();
        for (int i = 0; i < _keys.Count; i++)
        {
            if (!selection.Has(i == 0 ? database : target, arguments[_keys[i]])) continue;
            _wanted.Add(_keys[i]);
            changes |= _keys.Count == 1 || ((i == 0 ? uses.First : uses.Others) & KeyUse.Changes) != 0;
        }

        if (!changes) return Relevance.None;
        for (int i = 3; command.Name == "sort" && selection.HasPatterns && i < arguments.Count; i++)
            if (arguments[i].Contains((byte)'*')) return Relevance.Dependent;
        return _wanted.Count == _keys.Count ? Relevance.Whole : Narrow(command, arguments, selection.Has(database, arguments[1]), part);
    }

    private Relevance Narrow(DataCommand command, CommandArguments arguments, bool hasOrigin, ArgumentList part)
    {
        var name = (command.Name, hasOrigin) switch
        {
            ("del" or "unlink", _) or ("rename" or "renamenx" or "move", true) => "DEL"u8,
            ("mset" or "msetnx", _) => "MSET"u8,
            ("json.mset", _) => "JSON.MSET"u8,
            ("msetex", _) => "MSETEX"u8,
            ("smove", _) => hasOrigin ? "SREM"u8 : "SADD"u8,
            ("rpoplpush" or "brpoplpush", true) => "RPOP"u8,
            ("lmove" or "blmove", true) => arguments.Is(3, "LEFT"u8) ? "LPOP"u8 : "RPOP"u8,
            _ => default,
        };
        if (name.IsEmpty) return Relevance.Dependent;
        part.Clear();
        part.Add(name);
        if (command.Name == "msetex") part.Add(RespChannel.BytesOf(_wanted.Count));
        int width = command.Name == "json.mset" ? 3 : name.StartsWith("MSET"u8) ? 2 : 1;
        foreach (int key in _wanted)
            for (int i = key; i < key + width; i++) part.Add(arguments[i]);
        for (int i = _keys[^1] + width; command.Name is "msetex" or "smove" && i < arguments.Count; i++) part.Add(arguments[i]);
        return Relevance.Part;
    }
}
