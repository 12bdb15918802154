namespace Cluster.Twins.Redis;

/// <summary>
/// Random commands on a few keys, valid and invalid. It omits the differences that docs/redis/commands.md lists. Times are either over or
/// days away, so no reply depends on how fast the test runs.
/// </summary>
internal sealed class CommandGenerator(Random random)
{
    /// <summary>Absolute times lie after this second, and relative ones end before it.</summary>
    public const long AbsoluteSeconds = 8_000_000_000;

    private static readonly string[] OfOneShard = ["{t}a", "{t}b", "{t}c"];

    public static readonly string[] Keys = [.. OfOneShard, "", "a", "b", "ab", "a*", "[a]", "a-b", "\\", "^\r\n\0"];

    private static readonly string[] NoNumbers = ["", "x", " 1", "1 ", "+1", "01", "-0", "1.5", "1e3", "9223372036854775808"];

    private bool _oneShard;
    private int _times;

    /// <summary>With <paramref name="oneShard"/>, the command can be used in a transaction.</summary>
    public string[] OnKeys(bool oneShard)
    {
        _oneShard = oneShard;
        string[] command = random.Next(18) switch
        {
            0 or 1 => ["SET", Key(), Value()],
            2 or 3 or 4 => ["SET", Key(), Value(), .. Options("NX", "XX", "GET", "KEEPTTL", "get")],
            5 or 6 => ["GETEX", Key(), .. Options("PERSIST")],
            7 or 8 => [Pick("GET", "GETDEL", "STRLEN", "INCR", "DECR", "PERSIST"), Key()],
            9 => [Pick("SETNX", "GETSET", "APPEND", "APPEND"), Key(), Value()],
            10 => [Pick("INCRBY", "DECRBY"), Key(), Number()],
            11 => ["GETRANGE", Key(), Number(), Number()],
            12 => ["SETRANGE", Key(), Number(), Value()],
            13 => [Pick("DEL", "UNLINK", "EXISTS", "TOUCH", "MGET"), Key(), .. Some(3, () => [Key()])],
            14 => ["MSET", .. Some(3, () => [Pick(OfOneShard), Value()])],
            15 => random.Next(2) == 0 ? ["SETEX", Key(), Time("EX"), Value()] : ["PSETEX", Key(), Time("PX"), Value()],
            _ => Expire(),
        };
        if (random.Next(4) == 0) command[0] = command[0].ToLowerInvariant();
        return random.Next(40) switch
        {
            0 when command.Length > 1 => command[..^1],
            1 => [.. command, OfOneShard[0]],
            _ => command,
        };
    }

    public string[] Watch() => ["WATCH", Pick(OfOneShard), .. Some(1, () => [Pick(OfOneShard)])];

    /// <summary>Ends outside the transaction.</summary>
    public string[][] Transaction() =>
    [
        ["MULTI"],
        .. Enumerable.Range(0, random.Next(5)).Select(_ =>
            random.Next(8) > 0 ? OnKeys(oneShard: true) : Words("PING", "PING a b", "MULTI", "UNWATCH", "WATCH a", "NOPE x", "DISCARD x")),
        random.Next(5) > 0 ? ["EXEC"] : Words("DISCARD", "EXEC x"),
    ];

    public string[] OnConnection() => random.Next(6) == 0 && OnKeys(oneShard: false) is { Length: > 1 } command
        ? ["COMMAND", "GETKEYS", .. command]
        : Words(
            "PING", "PING ", "ECHO x", "ECHO", "SELECT 0", "SELECT x", "EXEC", "EXEC x", "DISCARD", "UNWATCH", "UNWATCH x", "MULTI x",
            "AUTH x", "AUTH default x", "AUTH other x", "AUTH a b c", "HELLO 4", "HELLO x", "HELLO 2 FOO", "HELLO 2 AUTH other x",
            "HELLO 2 SETNAME \n", "CLIENT GETNAME", "CLIENT SETNAME n", "CLIENT SETNAME ", "CLIENT SETNAME \n", "CLIENT NO-EVICT x",
            "CLIENT LIST ID 0", "CLIENT LIST ID x", "CLIENT LIST TYPE x", "CLIENT LIST TYPE pubsub", "CLIENT LIST x", "CLIENT",
            "CONFIG GET maxmemory-[p]OLICY", "CONFIG GET nope", "COMMAND INFO nope", "COMMAND DOCS nope", "COMMAND LIST x", "INFO nope",
            "COMMAND LIST FILTERBY PATTERN GETE?", "FLUSHALL x", "DBSIZE x", "SCAN x", "SCAN 0 COUNT 0", "SCAN 0 MATCH", "NOPE", "");

    public string Pattern() => string.Concat(Some(4, () => [Pick("*", "?", "a", "b", "[", "]", "^", "-", "\\", "[a-c]", "[^a]", "{t}")]));

    private string[] Expire()
    {
        string[] kind = Words("EXPIRE EX", "PEXPIRE PX", "EXPIREAT EXAT", "PEXPIREAT PXAT");
        return [kind[0], Key(), Time(kind[1]), .. Some(2, () => [Pick("NX", "XX", "GT", "LT")])];
    }

    private string[] Options(params string[] words) => Some(3, () =>
    {
        string unit = Pick("EX", "EX", "PX", "EXAT", "PXAT");
        return random.Next(2) == 0 ? [unit, Time(unit)] : [random.Next(10) == 0 ? Pick("PERSIST", "NX", "KEEPTTL") : Pick(words)];
    });

    private string Time(string unit)
    {
        if (random.Next(5) == 0) return Pick("0", "-1", Pick(NoNumbers), $"{long.MinValue}", unit == "PXAT" ? "1" : $"{long.MaxValue}");

        // No two relative times are close: GT and LT would compare the moments at which they were set.
        long relative = 1_000_000 + (++_times * 7919L % 100_003 * 1000);
        return unit switch
        {
            "EX" => $"{relative}",
            "PX" => $"{relative * 1000}",
            "EXAT" => $"{AbsoluteSeconds + random.Next(3)}",
            _ => $"{AbsoluteSeconds * 1000 + random.Next(8) * 250}",
        };
    }

    private string Key() => Pick(_oneShard ? OfOneShard : Keys);

    private string Value() => Pick("", "hello world", "\0\r\n\u00ff", Number(), Number());

    private string Number() =>
        random.Next(4) > 0 ? $"{random.Next(-12, 13)}" : Pick($"{long.MaxValue}", $"{long.MinValue}", Pick(NoNumbers));

    private string[] Some(int most, Func<string[]> one) => [.. Enumerable.Range(0, random.Next(most + 1)).SelectMany(_ => one())];

    private string[] Words(params string[] lines) => Pick(lines).Split(' ');

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];
}
