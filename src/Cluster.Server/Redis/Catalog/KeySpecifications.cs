using Cluster.Commands.Access;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Catalog;

/// <summary>Turns <see cref="KeyPositions"/> into the key specifications of COMMAND INFO.</summary>
internal static class KeySpecifications
{
    /// <summary>A client that meets this asks COMMAND GETKEYS.</summary>
    private static readonly Search Unknown = new("unknown");

    public sealed record Search(string Type, params (string Name, int Value)[] Fields);

    public sealed record Specification(KeyUse Use, Search Begin, Search Find);

    /// <summary>Cluster clients route shard channels like keys. A node does not, because it serves every channel.</summary>
    public static KeyPositions PositionsOf(CommandInfo command) => command.Name switch
    {
        "spublish" => KeyPositions.OneKey,
        "ssubscribe" or "sunsubscribe" => KeyPositions.AllKeys,
        _ => command.Keys,
    };

    public static List<Specification> Of(CommandInfo command)
    {
        var keys = PositionsOf(command);
        var (first, others) = KeyUses.Of(command);
        var all = new List<Specification>();
        void Add(Search begin, Search find) => all.Add(new Specification(all.Count == 0 ? first : others, begin, find));
        void AddRange(int from, int last) =>
            Add(Index(from), new Search("range", ("lastkey", last < 0 ? last : last - from), ("keystep", keys.Step), ("limit", 0)));
        if (keys.First > 0 && keys.Last != keys.First && first != others)
        {
            AddRange(keys.First, keys.First);
            AddRange(keys.First + keys.Step, keys.Last);
        }
        else if (keys.First > 0) AddRange(keys.First, keys.Last);

        if (keys.CountAt > 0)
            Add(Index(keys.CountAt), new Search("keynum", ("keynumidx", 0), ("firstkey", 1), ("keystep", Math.Max(1, keys.Step))));
        if (keys.Finder is not null || keys.HasPatterns) Add(Unknown, Unknown);
        return all;
    }

    public static void Write(ref RespOutput output, CommandInfo command)
    {
        var all = Of(command);
        output.SetHeader(all.Count);
        foreach (var specification in all)
        {
            output.MapHeader(3);
            output.Bulk("flags"u8);
            output.Flags(command.Group == CommandGroup.PubSub ? ["not_key"] : KeyUses.NamesOf(specification.Use));
            Write(ref output, "begin_search", specification.Begin);
            Write(ref output, "find_keys", specification.Find);
        }
    }

    private static Search Index(int index) => new("index", [("index", index)]);

    private static void Write(ref RespOutput output, string name, Search search)
    {
        output.Bulk(name);
        output.MapHeader(2);
        output.Pair("type", search.Type);
        output.Bulk("spec"u8);
        output.MapHeader(search.Fields.Length);
        foreach (var field in search.Fields) output.Pair(field.Name, field.Value);
    }
}
