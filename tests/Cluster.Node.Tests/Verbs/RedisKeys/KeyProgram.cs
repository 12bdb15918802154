using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;

namespace Cluster.Node.Tests.Verbs.RedisKeys;

/// <summary>Random commands on the keys of one seed. Every value that it writes is new.</summary>
internal sealed class KeyProgram(int seed)
{
    /// <summary>Each type has a small key, which lies in its head, and a large one with pages.</summary>
    private static readonly (string Type, int Size)[] Shapes =
        [.. from type in (string[])["text", "list", "hash", "set", "zset", "stream"] from size in (int[])[4, 120] select (type, size)];

    private readonly Random _random = new(seed);
    private readonly HashSet<(string Key, string? Element)> _mistaken = [];
    private int _values;

    public static int SeedOf(string item) => int.Parse(Regex.Match(item, @"key s(\d+):").Groups[1].Value, provider: null);

    public static string KeyOf(string item) => item[item.IndexOf("key ", StringComparison.Ordinal)..];

    public static bool HasWritten(string command, Reply reply) =>
        reply.Kind != ReplyKind.Error && (reply.Text != "0" || command.StartsWith("HSET", StringComparison.Ordinal));

    /// <summary>What a node holds, by the names with which the undo lists it.</summary>
    public static async Task<Dictionary<string, string>> ReadItemsAsync(int port)
    {
        using var client = RespClient.Connect("127.0.0.1", port, Poll.Patience);
        Dictionary<string, string> items = [];
        foreach (string key in await TextsAsync("KEYS", "*"))
        {
            string type = (await client.AnswerAsync("TYPE", key)).Text;
            var elements = type switch
            {
                "string" => [("", $"{await client.AnswerAsync("GET", key)}")],
                "list" => [("", $"{await client.AnswerAsync("LRANGE", key, "0", "-1")}")],
                "hash" => (await TextsAsync("HGETALL", key)).Chunk(2).Select(pair => ($"field {pair[0]} of ", pair[1])),
                "set" => (await TextsAsync("SMEMBERS", key)).Select(member => ($"member {member} of ", "")),
                "zset" => (await TextsAsync("ZRANGE", key, "0", "-1", "WITHSCORES")).Chunk(2)
                    .Select(pair => ($"member {pair[0]} of ", pair[1])),
                _ => (await client.AnswerAsync("XRANGE", key, "-", "+")).Items!
                    .Select(entry => ($"entry {entry.Items![0]} of ", $"{entry}")),
            };
            foreach (var (element, value) in elements) items[$"{element}key {key}"] = value;
            if ((await client.AnswerAsync("PEXPIRETIME", key)).Text is not "-1" and var time) items[$"expiry of key {key}"] = time;
        }

        return items;

        async Task<string[]> TextsAsync(params string[] command) =>
            [.. (await client.AnswerAsync(command)).Items!.Select(item => item.Text)];
    }

    public IEnumerable<string> Fill() =>
        from shape in Shapes
        from element in Enumerable.Range(1, shape.Size)
        select Put(shape.Type, NameOf(shape), $"{element}");

    public IEnumerable<string> Mistake()
    {
        for (int step = 0; step < 10; step++)
        {
            var shape = Shapes[_random.Next(Shapes.Length)];
            var (command, element) = Write(shape, mayReplace: true);
            _mistaken.Add((NameOf(shape), element));
            yield return command;
        }
    }

    public IEnumerable<string> Later()
    {
        for (int step = 0; step < 25; step++)
        {
            var shape = Shapes[_random.Next(Shapes.Length)];
            string key = NameOf(shape);
            var (command, element) = Write(shape, mayReplace: seed % 2 == 1);

            // New elements do not depend on a deletion of their collection, unless they go again and take its key along.
            bool isAddition = element is not null && command.Split(' ')[0] is "HSET" or "SADD" or "ZADD" or "XADD";
            bool isIndependent = element is null
                ? !_mistaken.Any(touched => touched.Key == key)
                : !_mistaken.Contains((key, element)) && (!_mistaken.Contains((key, null)) || (isAddition && IsNew(element, shape.Size)));
            if (seed % 2 == 1 || isIndependent) yield return command;
        }
    }

    private static bool IsNew(string element, int size) => int.Parse(element, provider: null) > size;

    private string NameOf((string Type, int Size) shape) => $"s{seed}:{shape.Type}{shape.Size}";

    /// <summary>The element is null for a write of the whole key. Element 1 stays, so that no collection runs empty.</summary>
    private (string Command, string? Element) Write((string Type, int Size) shape, bool mayReplace)
    {
        string key = NameOf(shape);
        int choice = _random.Next(12);
        if (mayReplace && choice < 2) return ($"DEL {key}", null);
        if (mayReplace && choice == 2 && seed % 2 == 1) return ($"SET {key} {NewValue()}", null);
        if (mayReplace && choice == 3 && seed % 2 == 1) return ($"EXPIREAT {key} {8_000_000_000 + ++_values}", null);
        if (shape.Type is "text" or "list") return (Put(shape.Type, key, ""), null);
        string element = $"{2 + _random.Next(Math.Min(shape.Size, 12) + 3)}";
        if (choice < 8)
        {
            if (shape.Type == "stream" || choice == 7) element = $"{1000 + ++_values}";
            return (Put(shape.Type, key, element), element);
        }

        string removal = shape.Type switch
        {
            "hash" => $"HDEL {key} element:{element}",
            "set" => $"SREM {key} element:{element}",
            "zset" => $"ZREM {key} element:{element}",
            _ => $"XDEL {key} {element}-0",
        };
        return (removal, element);
    }

    private string Put(string type, string key, string element) => type switch
    {
        "text" => $"SET {key} {NewValue()}",
        "list" => $"RPUSH {key} {NewValue()}",
        "hash" => $"HSET {key} element:{element} {NewValue()}",
        "set" => $"SADD {key} element:{element}",
        "zset" => $"ZADD {key} CH {++_values}.5 element:{element}",
        _ => $"XADD {key} {element}-0 field {NewValue()}",
    };

    /// <summary>Some are long enough for a page of their own.</summary>
    private string NewValue() => $"value:{++_values}".PadRight(_values % 7 == 0 ? 250 : 0, '.');
}
