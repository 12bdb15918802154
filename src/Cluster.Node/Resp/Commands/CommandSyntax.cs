namespace Cluster.Node.Resp;

/// <summary>The arguments of each command for COMMAND DOCS. redis-cli builds its hints and its help from them.</summary>
internal static class CommandSyntax
{
    private static readonly Argument Key = new("key", "key");
    private static readonly Argument Value = Text("value");
    private static readonly Argument Seconds = Number("seconds");
    private static readonly Argument Millis = Number("milliseconds");
    private static readonly Argument AtSeconds = new("unix-time-seconds", "unix-time");
    private static readonly Argument AtMillis = new("unix-time-milliseconds", "unix-time");
    private static readonly Argument ExpireCondition = Choice("condition", Word("NX"), Word("XX"), Word("GT"), Word("LT"));
    private static readonly Argument[] Times = [Seconds.After("EX"), Millis.After("PX"), AtSeconds.After("EXAT"), AtMillis.After("PXAT")];

    public sealed record Argument(string Name, string Type, Argument[]? Parts = null, string? Token = null)
    {
        public string[] Flags { get; private init; } = [];

        public Argument After(string token) => this with { Token = token };

        public Argument Optional() => this with { Flags = [.. Flags, "optional"] };

        public Argument Repeated() => this with { Flags = [.. Flags, "multiple"] };
    }

    public static Argument[] Of(CommandSpec spec) => spec.Name switch
    {
        "ping" => [Text("message").Optional()],
        "echo" => [Text("message")],
        "select" => [Number("index")],
        "auth" => [Text("username").Optional(), Text("password")],
        "hello" =>
        [
            Number("protover").Optional(),
            Block("auth", Text("username"), Text("password")).After("AUTH").Optional(),
            Text("clientname").After("SETNAME").Optional(),
        ],
        "client" or "config" or "cluster" => [Text("subcommand"), Text("argument").Optional().Repeated()],
        "command" => [Text("subcommand").Optional(), Text("argument").Optional().Repeated()],
        "info" => [Text("section").Optional().Repeated()],
        "set" =>
            [Key, Value, Choice("condition", Word("NX"), Word("XX")), Word("GET").Optional(), Choice("time", [.. Times, Word("KEEPTTL")])],
        "getex" => [Key, Choice("time", [.. Times, Word("PERSIST")])],
        "mset" => [Block("pair", Key, Value).Repeated()],
        "setnx" or "getset" or "append" => [Key, Value],
        "setex" => [Key, Seconds, Value],
        "psetex" => [Key, Millis, Value],
        "incrby" => [Key, Number("increment")],
        "decrby" => [Key, Number("decrement")],
        "getrange" => [Key, Number("start"), Number("end")],
        "setrange" => [Key, Number("offset"), Value],
        "expire" => [Key, Seconds, ExpireCondition],
        "pexpire" => [Key, Millis, ExpireCondition],
        "expireat" => [Key, AtSeconds, ExpireCondition],
        "pexpireat" => [Key, AtMillis, ExpireCondition],
        "scan" =>
        [
            Number("cursor"),
            new Argument("pattern", "pattern").After("MATCH").Optional(),
            Number("count").After("COUNT").Optional(),
            Text("type").After("TYPE").Optional(),
        ],
        "flushall" => [Choice("mode", Word("ASYNC"), Word("SYNC"))],
        _ => spec.Keys.First == 0 ? [] : [spec.Keys.Last < 0 ? Key.Repeated() : Key],
    };

    /// <summary>Writes one pair of a map: "arguments" and their list.</summary>
    public static void Write(ref RespOutput output, Argument[] arguments)
    {
        output.Bulk("arguments"u8);
        output.ArrayHeader(arguments.Length);
        foreach (var argument in arguments)
        {
            bool isKey = argument.Type == Key.Type;
            output.MapHeader(3 + (isKey ? 1 : 0) + (argument.Token is null ? 0 : 1) + (argument.Parts is null ? 0 : 1));
            Pair(ref output, "name", argument.Name);
            Pair(ref output, "type", argument.Type);
            if (isKey)
            {
                output.Bulk("key_spec_index"u8);
                output.Integer(0);
            }

            if (argument.Token is { } token) Pair(ref output, "token", token);
            output.Bulk("flags"u8);
            output.SetHeader(argument.Flags.Length);
            foreach (string flag in argument.Flags) output.Simple(flag);
            if (argument.Parts is { } parts) Write(ref output, parts);
        }
    }

    private static void Pair(ref RespOutput output, string name, string value)
    {
        output.Bulk(name);
        output.Bulk(value);
    }

    private static Argument Text(string name) => new(name, "string");

    private static Argument Number(string name) => new(name, "integer");

    private static Argument Word(string token) => new(token.ToLowerInvariant(), "pure-token", Token: token);

    private static Argument Block(string name, params Argument[] parts) => new(name, "block", parts);

    private static Argument Choice(string name, params Argument[] parts) => new Argument(name, "oneof", parts).Optional();
}
