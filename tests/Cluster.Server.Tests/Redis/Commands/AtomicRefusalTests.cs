using System.Text.RegularExpressions;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;
using Client = Cluster.Scenarios.Harness.RespClient;
using Poll = Cluster.Scenarios.Harness.Poll;
using Reply = Cluster.Scenarios.Harness.Reply;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>Three shards beside one Valkey, which gets only the scripts and transactions that the cluster has not refused.</summary>
public sealed class AtomicRefusalTests(RunningNode node, ITestOutputHelper output) : IClassFixture<RunningNode>
{
    /// <summary>Each argument is a command, after a letter that says how its error is caught.</summary>
    private const string Script = """
        local replies = {}
        for i, line in ipairs(ARGV) do
            local words = {}
            for word in string.gmatch(line, '%S+') do words[#words + 1] = word end
            local how = table.remove(words, 1)
            if how == 'c' then replies[i] = redis.call(unpack(words))
            elseif how == 'r' then replies[i] = redis.pcall(unpack(words))
            else replies[i] = pcall(redis.call, unpack(words)) end
        end
        return replies
        """;

    /// <summary>One of each shard.</summary>
    private static readonly string[] Tags = ["{b}", "{c}", "{a}"];

    /// <summary>`@` becomes a tag, and `#` a number from 0 to 2.</summary>
    private static readonly string[] Common =
    [
        "INCR @n#", "SET @n# #", "RPUSH @l# # #", "LPOP @l#", "PUBLISH news #", "LPOP @n#", "MSET @n# 1 @n# 2", "MGET @n# @n#",
        "DEL @n# @l#", "RENAME @n# @n#", "LMOVE @l# @l# LEFT RIGHT", "SORT @l# BY @n*", "SORT @l# GET @n* STORE @sorted", "COPY @l# @l#",
    ];

    private static readonly string[] Rare =
    [
        "MOVE @n# #", "COPY @l# @l# DB # REPLACE", "SELECT #", "SELECT #", "SWAPDB # #", "DBSIZE", "KEYS @n#", "FLUSHDB", "FLUSHALL",
        "SCAN 0 COUNT 1000 MATCH @n#", "BLMOVE @l# @l# LEFT LEFT 1",
    ];

    private readonly Random _random = new(1);
    private string _home = "";

    [Fact, Trait("Tier", "2"), Trait("Guarantee", "G35"), Trait("Needs", "valkey")]
    public async Task Random_scripts_and_transactions_give_the_result_of_Valkey_or_a_refusal_with_nothing_changed()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        using Side here = new(node.Port), there = new(valkey.Port);
        await Task.WhenAll(here.BeginAsync(), there.BeginAsync());
        int units = 100 + Loops.Of(900), refused = 0;
        for (int i = 0; i < units; i++)
        {
            _home = Tags[_random.Next(Tags.Length)];
            string[] select = ["SELECT", $"{Math.Max(0, _random.Next(-3, 3))}"];
            string[][] unit = _random.Next(2) == 0 ? [NextScript()]
                : [["MULTI"], .. Some(() => _random.Next(5) == 0 ? NextScript() : NextCommand().Split(' ')), ["EXEC"]];
            string actual = await here.RunAsync([select, .. unit]);
            bool isRefused = Regex.IsMatch(actual, @"^-(CROSSSLOT|EXECABORT|ERR Script attempted to access a non|ERR '\w+' concerns)");
            string expected = await there.RunAsync(isRefused ? [select] : [select, .. unit]);
            if (isRefused) (expected, refused) = (actual, refused + 1);
            (expected, actual) = ($"{expected}\n{await there.EffectsAsync()}", $"{actual}\n{await here.EffectsAsync()}");
            string shown = string.Join("; ", unit.Prepend(select).Select(words => string.Join(',', words))).Replace(Script, "…");
            Assert.True(expected == actual, $"unit {i}: {shown}\nValkey: {expected}\nhere:   {actual}");
        }

        output.WriteLine($"{refused} of {units} were refused");
        Assert.InRange(refused, units / 10, units * 2 / 3);
    }

    private T[] Some<T>(Func<T> next) => [.. Enumerable.Range(0, _random.Next(2, 6)).Select(_ => next())];

    private string NextCommand() => Regex.Replace(_random.GetItems(_random.Next(6) == 0 ? Rare : Common, 1)[0], "[@#]", mark =>
        mark.Value == "#" ? $"{_random.Next(3)}" : _random.Next(6) == 0 ? Tags[_random.Next(Tags.Length)] : _home);

    private string[] NextScript()
    {
        string[] call = _random.Next(2) == 0 ? ["EVAL", Script] : ["FCALL", "run"], keys = _random.Next(6) == 0 ? ["0"] : ["1", _home];
        return [.. call, .. keys, .. Some(() => $"{"crp"[_random.Next(3)]} {NextCommand()}")];
    }

    private sealed class Side(int port) : IDisposable
    {
        private static readonly string[] Reads = ["MGET @n0 @n1 @n2", .. "l0 l1 l2 sorted".Split(' ').Select(l => $"LRANGE @{l} 0 -1")];

        private readonly Client _client = Client.Connect("127.0.0.1", port, Poll.Patience);
        private readonly Client _listener = Client.Connect("127.0.0.1", port, Poll.Patience);

        public async Task BeginAsync()
        {
            string library = $"#!lua name=units\nredis.register_function('run', function(KEYS, ARGV) {Script} end)";
            Assert.Equal("units", await RunAsync([["FUNCTION", "LOAD", library]]));
            Assert.Equal("OK", await RunAsync([["CONFIG", "SET", "notify-keyspace-events", "KA"]]));
            await _listener.CallAsync("PSUBSCRIBE", "*");
        }

        /// <summary>The last reply, without the places of errors in scripts.</summary>
        public async Task<string> RunAsync(string[][] commands) => Regex.Replace(
            $"{(await AskAsync(commands))[^1]}", @" script: (\w+, )?on @\w+:\d+\.", "");

        /// <summary>The selected database, all keys, and the messages since the last call. A write to each shard ends those.</summary>
        public async Task<string> EffectsAsync()
        {
            List<string> effects = [Regex.Match(await RunAsync([["CLIENT", "INFO"]]), @" db=\d+").Value];
            var reads = Tags.SelectMany(tag => Reads.Select(read => read.Replace("@", tag)));
            var all = "210".SelectMany(database => reads.Prepend($"SELECT {database}")).Concat(Tags.Select(tag => $"SET {tag}end 1"));
            effects.Add(string.Concat(await AskAsync([.. all.Select(Contents.WordsOf), ["PUBLISH", "end", ""]])));
            for (int ends = 0; ends <= Tags.Length;)
            {
                var message = (await _listener.ReceiveAsync()).Items!;
                if (message[2].Text.EndsWith("end", StringComparison.Ordinal)) ends++;
                else effects.Add($"{message[2]} {message[3]}");
            }

            return string.Join('|', effects.Order(StringComparer.Ordinal));
        }

        public void Dispose()
        {
            _client.Dispose();
            _listener.Dispose();
        }

        private async Task<Reply[]> AskAsync(string[][] commands)
        {
            await _client.SendAsync(commands);
            return await _client.ReceiveAsync(commands.Length);
        }
    }
}
