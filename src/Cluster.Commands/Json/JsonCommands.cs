using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Json;

/// <summary>The commands of RedisJSON.</summary>
internal static class JsonCommands
{
    /// <summary>What MODULE LIST shows. Clients that need JSON look for this name, and some for a version.</summary>
    public const string ModuleName = "ReJSON";

    public const int ModuleVersion = 20809;

    public static readonly DataCommand GetMany = new("json.mget", -3, ReadOnly, new KeyPositions(1, -2), "key [key ...] path",
        "Returns the values at a path of several documents.", JsonReads.GetMany);

    /// <summary>A node sends it for each key of a JSON.MGET over several shards.</summary>
    public static readonly DataCommand GetOneOfMany =
        new("json.mget.key", 3, Read | NoScript, OneKey, "key path", "Returns one element of JSON.MGET.", JsonReads.GetOneOfMany);

    private const CommandTraits Read = ReadOnly | Direct;
    private const string AtPath = "key [path]", WithNumber = "key path number";

    public static readonly DataCommand[] All =
    [
        new("json.set", -4, Write | Combinable, OneKey, "key path value [NX | XX] [FPHA type]", "Sets a document, or values in it.",
            JsonWrites.Set),
        new("json.mset", -4, Write, new KeyPositions(1, -1, 3), "key path value [key path value ...]",
            "Sets values in several documents.", JsonWrites.SetMany),
        new("json.merge", 4, Write | Combinable, OneKey, "key path value", "Applies a merge patch to values.", JsonWrites.Merge),
        new("json.get", -2, Read, OneKey, "key [INDENT indent] [NEWLINE newline] [SPACE space] [path ...]",
            "Returns values as JSON text.", JsonReads.Get),
        GetMany,
        new("json.del", -2, Write | Removes, OneKey, AtPath, "Deletes values, or the document.", JsonWrites.Delete),
        new("json.forget", -2, Write | Removes, OneKey, AtPath, "Like JSON.DEL.", JsonWrites.Delete),
        new("json.clear", -2, Write | Removes, OneKey, AtPath, "Empties objects and arrays, and sets numbers to 0.", JsonWrites.Clear),
        new("json.toggle", -2, Write, OneKey, AtPath, "Inverts booleans.", JsonScalars.Toggle),
        new("json.type", -2, Read, OneKey, AtPath, "Returns the types of values.", JsonReads.Type),
        new("json.numincrby", 4, Write, OneKey, WithNumber, "Adds to numbers.",
            (ref call) => JsonScalars.Compute(ref call, JsonNumber.Add)),
        new("json.nummultby", 4, Write, OneKey, WithNumber, "Multiplies numbers.",
            (ref call) => JsonScalars.Compute(ref call, JsonNumber.Multiply)),
        new("json.numpowby", 4, Write, OneKey, WithNumber, "Raises numbers to a power.",
            (ref call) => JsonScalars.Compute(ref call, JsonNumber.Power)),
        new("json.strappend", -3, Write, OneKey, "key [path] value", "Appends to strings.", JsonScalars.Append),
        new("json.strlen", -2, Read, OneKey, AtPath, "Returns the lengths of strings in bytes.",
            (ref call) => JsonReads.Length(ref call, JsonKind.String)),
        new("json.arrappend", -4, Write, OneKey, "key path value [value ...]", "Appends to arrays.", JsonArrays.Append),
        new("json.arrinsert", -5, Write, OneKey, "key path index value [value ...]", "Inserts into arrays.", JsonArrays.Insert),
        new("json.arrindex", -4, Read, OneKey, "key path value [start [stop]]", "Finds a value in arrays.", JsonArrays.IndexOf),
        new("json.arrlen", -2, Read, OneKey, AtPath, "Counts the elements of arrays.",
            (ref call) => JsonReads.Length(ref call, JsonKind.Array)),
        new("json.arrpop", -2, Write | Removes, OneKey, "key [path [index]]", "Removes and returns an element of arrays.", JsonArrays.Pop),
        new("json.arrtrim", 5, Write | Removes, OneKey, "key path start stop", "Keeps a range of arrays.", JsonArrays.Trim),
        new("json.objkeys", -2, Read, OneKey, AtPath, "Returns the names in objects.", JsonReads.Names),
        new("json.objlen", -2, Read, OneKey, AtPath, "Counts the members of objects.",
            (ref call) => JsonReads.Length(ref call, JsonKind.Object)),
        new("json.resp", -2, Read, OneKey, AtPath, "Returns values as nested replies.", JsonReads.AsReplies),
        new("json.debug", -2, ReadOnly, new KeyPositions(2, 2), "subcommand [argument ...]", "Describes a document.", JsonReads.Debug),
    ];

    /// <summary>For a command whose last arguments are optional.</summary>
    public static bool TryAtMost(ref CommandCall call, int arguments) => call.Count <= arguments || call.FailArity();
}
