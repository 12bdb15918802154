using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Sessions;

/// <summary>Increments and transactions that are repeated after a failover (R11). Applying one twice would show.</summary>
public sealed class SessionRetryTests : ShardTestKit
{
    [Fact]
    [Trait("Guarantee", "G29")]
    public async Task Increments_and_transactions_in_flight_at_a_dead_leader_apply_exactly_once()
    {
        using var shards = new TestShards(Sys, nodes: 3, settings: s => s with { WriteTimeout = TimeSpan.FromSeconds(18) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        int answered = 0;
        var load = Task.WhenAll(shards.Nodes.Where(n => n != leader).Select((node, n) => Load(node, n)));
        await Until(() => Volatile.Read(ref answered) > 60);
        await leader.Kill();
        string[] late = await load;
        Assert.All(late, reply => Assert.Equal("", reply));

        // Several batches are always in flight. Each adds three, so its reply shows how often the earlier ones were applied.
        async Task<string> Load(TestShardNode node, int n)
        {
            var client = node.Client();
            client.Session = new ConnectionSession();
            byte[] key = TestClient.Bytes($"counter{n}");
            long sum = 0;
            for (int round = 0; round < 30; round++)
            {
                var five = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => client.Submit(0, b => Add(b, key))));
                foreach (string[] replies in five)
                {
                    string expected = $"{sum + 1} | {sum + 2} {sum + 3} OK";
                    if (string.Join(" | ", replies) != expected) return $"{string.Join(" | ", replies)} instead of {expected}";
                    sum += 3;
                }

                Interlocked.Add(ref answered, 5);
            }

            return await client.GetUntilAnswered(0, $"counter{n}") == $"{sum}" ? "" : "the counter has another value than was answered";
        }

        static void Add(CommandBatch batch, byte[] key)
        {
            batch.Arguments.AddWithNumber(CommandKind.Increment, key, 1);
            TestClient.AddTransaction(batch, b =>
            {
                b.Arguments.AddWithNumber(CommandKind.Increment, key, 1);
                b.Arguments.AddWithNumber(CommandKind.Increment, key, 1);
                b.Add(CommandKind.Set, "x"u8, "1"u8);
            });
        }
    }

    [Fact]
    [Trait("Guarantee", "G33")]
    public async Task The_next_leader_repeats_the_replies_of_named_writes_without_applying_them_again()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        var first = shards.Nodes[0].Client();
        await first.SetUntilAcknowledged(0, "big", new string('b', 1000));
        Assert.True(
            NamedWrite.TryReadId(TestClient.Bytes(NamedWrite.NewId(new(TimeProvider.System))), new(TimeProvider.System), out var session));
        var commands = new (string Reply, Action<CommandBatch> Add)[]
        {
            ("5", b => b.Arguments.AddWithNumber(CommandKind.Increment, "counter"u8, 5)),
            ("6 nil OK ERR value is not an integer or out of range v", b => TestClient.AddTransaction(b, c =>
            {
                c.Arguments.AddWithNumber(CommandKind.Increment, "counter"u8, 1);
                c.Add(CommandKind.Get, "k"u8);
                c.Add(CommandKind.Set, "k"u8, "v"u8);
                c.Arguments.AddWithNumber(CommandKind.Increment, "k"u8, 1);
                c.Add(CommandKind.GetDelete, "k"u8);
            })),
            ("nil", b =>
                TestClient.AddTransaction(
                    b, c => c.Arguments.AddWithNumber(CommandKind.Increment, "counter"u8, 1), ("counter", WatchToken.Unknown))),
            ("6", b => TestClient.AddTransaction(b, c => c.Add(CommandKind.Get, "counter"u8), isWrite: true)),
            ("ERR value is not an integer or out of range", b => b.Arguments.AddWithNumber(CommandKind.Increment, "big"u8, 1)),
            ("2", b => b.Add(CommandKind.Append, "text"u8, "ab"u8)),
            ("ab", b => b.Add(CommandKind.Set, "text"u8, "c"u8, CommandFlags.ReturnOld)),
            ("1", b => b.Arguments.AddWithNumber(CommandKind.Expire, "text"u8, -3_600_000_000)),
            ("1", b => b.Add(CommandKind.Persist, "text"u8)),
            ("4", b => b.Arguments.AddWithNumber(CommandKind.SetRange, "text"u8, 3, "d"u8)),
            ("c\0\0d", b => b.Add(CommandKind.GetExpire, "text"u8)),
            ("c\0\0d", b => b.Add(CommandKind.GetDelete, "text"u8)),
        };
        for (int i = 0; i < commands.Length; i++) Assert.Equal(commands[i].Reply, await Named(first, i + 1, commands[i].Add));
        Assert.Equal(new string('b', 1000), await Named(first, commands.Length + 1, b => b.Add(CommandKind.GetDelete, "big"u8)));
        await first.SetUntilAcknowledged(0, "counter", "100");
        await first.SetUntilAcknowledged(0, "text", "other");

        await (await LeaderOf(shards)).Kill();
        var survivor = shards.Nodes.First(n => n.Actor is not null).Client();
        for (int i = commands.Length; i > 0; i--) Assert.Equal(commands[i - 1].Reply, await Named(survivor, i, commands[i - 1].Add));
        Assert.Equal(new string('b', 1000), await Named(survivor, commands.Length + 1, b => b.Add(CommandKind.GetDelete, "big"u8)));
        // Replies that the commands could not have had.
        Assert.StartsWith("APPLIED this sequence was applied before", await Named(survivor, 2, b => b.Add(CommandKind.Get, "k"u8)));
        Assert.StartsWith("APPLIED this sequence was applied before",
            await Named(survivor, 1, b => TestClient.AddTransaction(b, c => c.Add(CommandKind.Get, "k"u8))));
        Assert.Equal("100", await survivor.GetUntilAnswered(0, "counter"));
        Assert.Equal("other", await survivor.GetUntilAnswered(0, "text"));

        async Task<string> Named(TestClient client, long sequence, Action<CommandBatch> add)
        {
            for (var until = DateTime.UtcNow + Patience; ;)
            {
                string reply = await client.One(0, b =>
                {
                    add(b);
                    b.Attempt.NameWrite(new NamedWrite(session, sequence));
                });
                bool again = reply.StartsWith("UNKNOWN", StringComparison.Ordinal) || TestClient.IsRefusal(reply);
                if (!again || DateTime.UtcNow > until) return reply;
            }
        }
    }

    [Fact]
    [Trait("Guarantee", "G29")]
    public async Task A_batch_that_waits_for_the_disk_during_a_failover_applies_exactly_once()
    {
        using var shards =
            new TestShards(Sys, nodes: 3, settings: s => s with { WriteTimeout = TimeSpan.FromSeconds(18) }, bufferBytes: 64 << 10);
        shards.StartAll();
        await ReadBeforeWriteTests.Prepare(shards.Nodes[0].Client());
        var leader = await LeaderOf(shards);
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        var held = shards.Nodes.Select((node, n) => Begin(node, $"hot{n}", $"n{n}")).ToArray();
        // The commands before the waiting one are appended and commit independently.
        var reader = leader.Client();
        for (int n = 0; n < held.Length; n++)
        {
            string seen;
            var until = DateTime.UtcNow + Patience;
            do seen = await reader.Get(0, $"hot{n}");
            while (seen is not ("1" or "2") && DateTime.UtcNow < until);
        }

        shards.Network.Isolate(leader.Id);
        var survivor = shards.Nodes.First(n => n != leader).Client();
        await survivor.SetUntilAcknowledged(0, "mark", "1");
        shards.Network.Reconnect(leader.Id);
        for (int n = 0; n < held.Length; n++) Assert.Equal(["1", $"{101 + n}", "2"], await held[n]);
        gate.Open();
        for (int n = 0; n < held.Length; n++)
        {
            Assert.Equal("2", await survivor.GetUntilAnswered(0, $"hot{n}"));
            Assert.Equal($"{101 + n}", await survivor.GetUntilAnswered(0, $"n{n}"));
        }

        static Task<string[]> Begin(TestShardNode node, string hot, string cold)
        {
            var client = node.Client();
            client.Session = new ConnectionSession();
            return client.Submit(0, b =>
            {
                b.Arguments.AddWithNumber(CommandKind.Increment, TestClient.Bytes(hot), 1);
                b.Arguments.AddWithNumber(CommandKind.Increment, TestClient.Bytes(cold), 1);
                b.Arguments.AddWithNumber(CommandKind.Increment, TestClient.Bytes(hot), 1);
            });
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_read_that_waited_for_the_disk_never_sees_a_later_write_after_a_failover()
    {
        using var shards = await WithColdValues();
        var leader = await LeaderOf(shards);
        var client = leader.Client();
        client.Session = new ConnectionSession();
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        // From now on it can neither commit nor confirm its leadership.
        shards.Network.Isolate(leader.Id);
        var read = client.Get(0, "n0");
        long before = leader.Cell.AppendedLsn;
        var write = client.Set(0, "n0", "later");
        await Until(() => leader.Cell.AppendedLsn > before || leader.Cell.State != ShardState.Leading);
        gate.Open();
        await Until(() => leader.Cell.State != ShardState.Leading);
        shards.Network.Reconnect(leader.Id);

        string seen = await read;
        Assert.True(seen == "100" || TestClient.IsRefusal(seen), seen);
        Assert.Equal("OK", await write);
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G5"), Trait("Guarantee", "G30")]
    public async Task A_write_that_waited_for_the_disk_keeps_its_place_across_a_failover()
    {
        using var shards = await WithColdValues();
        var leader = await LeaderOf(shards);
        var client = leader.Client();
        client.Session = new ConnectionSession();
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        shards.Network.Isolate(leader.Id);
        var earlier = client.Submit(0, b =>
        {
            b.Add(CommandKind.Get, "n0"u8);
            b.Add(CommandKind.Append, "list"u8, "1"u8);
        });
        var later = client.One(0, b => b.Add(CommandKind.Append, "list"u8, "2"u8));
        var survivor = shards.Nodes.First(n => n != leader).Client();
        await survivor.SetUntilAcknowledged(0, "mark", "1");
        shards.Network.Reconnect(leader.Id);

        Assert.Equal("2", await later);
        Assert.Equal(["100", "1"], await earlier);
        Assert.Equal("12", await survivor.GetUntilAnswered(0, "list"));
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G5"), Trait("Guarantee", "G30")]
    public async Task A_write_queued_at_a_paused_leader_is_never_applied_after_later_ones()
    {
        using var goesOn = new ManualResetEventSlim();
        using var shards = new TestShards(Sys, nodes: 3, settings: s =>
            s with { ElectionTimeout = TimeSpan.FromSeconds(2), WriteTimeout = TimeSpan.FromMilliseconds(300) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var paused = await LeaderOf(shards);
        // It blocks at its next send. Incoming messages wait in its mailbox.
        shards.Network.Passes = (from, _, _) =>
        {
            if (from == paused.Id) goesOn.Wait(Patience);
            return true;
        };
        var client = shards.Nodes.First(n => n != paused).Client();
        client.Session = new ConnectionSession();
        int sent = 0;
        string first = await Append();
        int through = await AppendUntilAnswered();
        goesOn.Set();
        Assert.StartsWith("UNKNOWN", first);
        await Until(() => paused.Cell.State == ShardState.Replicating);

        // It leads again, in a newer term.
        await UntilHolds(
            async () => Assert.Equal("OK", await client.One(0, b => b.Add(CommandKind.Transfer, paused.Id.ToByteArray(bigEndian: true)))));
        int last = await AppendUntilAnswered();
        string list = await client.GetUntilAnswered(0, "list");
        int[] applied = [.. list.Split(';', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse)];
        Assert.Equal(applied.Order().Distinct(), applied);
        Assert.Contains(through, applied);
        Assert.Equal(last, applied[^1]);

        Task<string> Append() => client.One(0, b => b.Add(CommandKind.Append, "list"u8, TestClient.Bytes($"{++sent};")));

        async Task<int> AppendUntilAnswered()
        {
            for (var until = DateTime.UtcNow + Patience; !int.TryParse(await Append(), out _);)
                Assert.True(DateTime.UtcNow < until, "nobody takes writes");
            return sent;
        }
    }

    private async Task<TestShards> WithColdValues()
    {
        var shards = new TestShards(Sys, nodes: 3, settings: s =>
            s with { ElectionTimeout = TimeSpan.FromSeconds(2), WriteTimeout = TimeSpan.FromSeconds(18) }, bufferBytes: 64 << 10);
        shards.StartAll();
        await ReadBeforeWriteTests.Prepare(shards.Nodes[0].Client());
        return shards;
    }
}
