using Cluster.Commands.Json;
using Cluster.Commands.Table;

namespace Cluster.Node.Import.Source;

/// <summary>
/// Some writes of valkey-json have another effect than those of RedisJSON, which the cluster follows (docs/design/json.md#import).
/// So the commands of a Valkey are translated, or refused.
/// </summary>
internal static class ValkeyJson
{
    private const string Clear = """
        local kind = redis.call('JSON.TYPE', KEYS[1], ARGV[1])
        local empty = ({string = '""', boolean = 'false'})[type(kind) == 'table' and kind[1] or kind]
        return empty and redis.call('JSON.SET', KEYS[1], ARGV[1], empty) or redis.call('JSON.CLEAR', KEYS[1], ARGV[1])
        """;

    /// <summary>Whether no commands of the cluster are sure to have the effect of this one.</summary>
    public static bool IsUncertain(DataCommand command, CommandArguments arguments)
    {
        if (command.Group != CommandGroup.Json || (command.Name == "json.strappend" && arguments.Count == 3)) return false;
        bool needsStatic = command.Name is "json.set" or "json.mset" or "json.merge" or "json.clear";
        for (int at = 2; at < arguments.Count; at += command.Keys.IsSingle ? arguments.Count : 3)
            if (PathParser.Parse(arguments[at], out var path) is not null || path.HasUnion || (needsStatic && !path.IsStatic)) return true;
        return false;
    }

    /// <summary>The commands that have the effect of a write on one key.</summary>
    public static object[][] Translate(object[] words)
    {
        string name = words[0] as string ?? System.Text.Encoding.ASCII.GetString((byte[])words[0]);
        object key = words[1], path = words.ElementAtOrDefault(2) ?? "."u8.ToArray();
        bool isRoot = path is byte[] and [(byte)'$' or (byte)'.'];
        return name.ToLowerInvariant() switch
        {
            "json.set" when isRoot => [words, ["PERSIST", key]],
            // It drops the nulls of a patch also where that becomes a new member.
            "json.merge" when !isRoot && ((byte[])words[3]).AsSpan().TrimStart(" \t\r\n"u8).StartsWith((byte)'{') =>
                [["JSON.SET", key, path, "{}", "NX"], words],
            "json.clear" => [["EVAL", Clear, 1, key, path]],
            "json.arrtrim" when IsNegative(words[4]) => [[words[0], key, path, long.MaxValue, 0]],
            "json.arrtrim" when IsNegative(words[3]) => [[words[0], key, path, 0, words[4]]],
            _ => [words],
        };

        static bool IsNegative(object number) => number is byte[] and [(byte)'-', ..];
    }
}
