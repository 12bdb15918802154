using Cluster.Commands.Json;
using Cluster.Commands.Table;

namespace Cluster.Node.Import.Source;

/// <summary>The JSON module that a source says it has.</summary>
internal enum JsonModule
{
    /// <summary>Another module, or that of an append-only file. Any server may have continued a file after its snapshot.</summary>
    Unknown,

    /// <summary>RedisJSON before release 8. Its JSON.DEL may or may not delete a document that it empties.</summary>
    OlderRedis,

    /// <summary>RedisJSON 8 or later, which the cluster follows.</summary>
    Redis,

    Valkey,
}

/// <summary>
/// Some writes have another effect in other JSON modules than in the cluster (docs/design/json.md#import). They are translated, or
/// refused. Where that depends on the data, a script fails, which drops its batch and ends the import.
/// </summary>
internal static class JsonReplay
{
    private const string Advice = "so it needs --scan or an RDB file";

    private const string Clear = """
        local kind = redis.call('JSON.TYPE', KEYS[1], ARGV[1])
        local empty = ({string = '""', boolean = 'false'})[type(kind) == 'table' and kind[1] or kind]
        return empty and redis.call('JSON.SET', KEYS[1], ARGV[1], empty) or redis.call('JSON.CLEAR', KEYS[1], ARGV[1])
        """;

    /// <summary>valkey-json writes a whole result without a fraction, and multiplies doubles, which are exact up to 2^53.</summary>
    private const string Compute = $$"""
        local adds = ARGV[1]:upper() == 'JSON.NUMINCRBY'
        local text = redis.call(ARGV[1], KEYS[1], ARGV[2], ARGV[3]):match('%-?%d[^%]]*')
        if not text then return 0 end
        local size, whole = math.abs(tonumber(text)), text:match('^(.*)%.0$')
        if math.abs(tonumber(ARGV[3])) >= 2^53 or size >= (adds and not text:find('[.e]') and 2^62 or 2^53) then
          return redis.error_reply('ERR valkey-json may round this number otherwise, {{Advice}}')
        end
        if whole == '-0' and not adds then whole = '0' end
        return whole and redis.call('JSON.SET', KEYS[1], ARGV[2], whole) or 0
        """;

    private const string DeleteUnlessLast = $$"""
        if redis.call('JSON.DEL', KEYS[1], ARGV[1]) == 0 or redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
        return redis.error_reply('ERR the source may have kept or deleted this emptied document, {{Advice}}')
        """;

    private const string FailIfExpiring = $$"""
        local left = redis.call('PTTL', KEYS[1])
        if left == -1 or left == -2 then return 0 end
        return redis.error_reply('ERR the source may have kept or removed the expiry time of this document, {{Advice}}')
        """;

    /// <summary>Null if some commands of the cluster are sure to have the effect of this one.</summary>
    public static string? ObstacleOf(JsonModule module, DataCommand command, CommandArguments arguments)
    {
        if (command.Group != CommandGroup.Json || module is JsonModule.Redis or JsonModule.OlderRedis) return null;
        bool isTranslated = command.Name is "json.merge" or "json.clear" or "json.numincrby" or "json.nummultby";
        bool isUncertain = HasUncertainPath(command, arguments, needsStatic: isTranslated || command.Name is "json.set" or "json.mset");
        if (module == JsonModule.Valkey)
            return isUncertain ? $"valkey-json reads the path of this {arguments.Text(0)} otherwise than the cluster, {Advice}" : null;
        return isUncertain || isTranslated || command.Name == "json.arrtrim"
            ? $"JSON modules differ in this {arguments.Text(0)}, and the source names no known one, {Advice}"
            : null;
    }

    /// <summary>The commands that have the effect of a write on one key.</summary>
    public static object[][] Translate(JsonModule module, object[] words)
    {
        if (module == JsonModule.Redis) return [words];
        string name = words[0] as string ?? System.Text.Encoding.ASCII.GetString((byte[])words[0]);
        object key = words[1], path = words.ElementAtOrDefault(2) ?? "."u8.ToArray();
        bool isRoot = path is byte[] and [(byte)'$' or (byte)'.'];
        return name.ToLowerInvariant() switch
        {
            "json.del" or "json.forget" when !isRoot =>
                module == JsonModule.Valkey ? [[words[0], key, path, JsonWrites.KeepsKey]] : [["EVAL", DeleteUnlessLast, 1, key, path]],
            "json.set" when isRoot && module == JsonModule.Unknown => [words, ["EVAL", FailIfExpiring, 1, key]],
            _ when module != JsonModule.Valkey => [words],
            "json.set" when isRoot => [words, ["PERSIST", key]],
            // It drops the nulls of a patch also where that becomes a new member.
            "json.merge" when !isRoot && ((byte[])words[3]).AsSpan().TrimStart(" \t\r\n"u8).StartsWith((byte)'{') =>
                [["JSON.SET", key, path, "{}", "NX"], words],
            "json.clear" => [["EVAL", Clear, 1, key, path]],
            "json.numincrby" or "json.nummultby" => [["EVAL", Compute, 1, key, words[0], path, words[3]]],
            "json.arrtrim" when IsNegative(words[4]) => [[words[0], key, path, long.MaxValue, 0]],
            "json.arrtrim" when IsNegative(words[3]) => [[words[0], key, path, 0, words[4]]],
            _ => [words],
        };

        static bool IsNegative(object number) => number is byte[] and [(byte)'-', ..];
    }

    private static bool HasUncertainPath(DataCommand command, CommandArguments arguments, bool needsStatic)
    {
        if (command.Name == "json.strappend" && arguments.Count == 3) return false;
        for (int at = 2; at < arguments.Count; at += command.Keys.IsSingle ? arguments.Count : 3)
        {
            if (PathParser.Parse(arguments[at], out var path) is not null) return true;
            if (path.HasUnion || path.HasFilter || (needsStatic && !path.IsStatic)) return true;
        }

        return false;
    }
}
