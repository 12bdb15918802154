using System.Globalization;
using Cluster.Shards.Tests.Support;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>Collections with several levels of branches, which an evaluator keeps between commands (C28).</summary>
public sealed class DeepCollectionTests : PartTestKit
{
    private const string PushAndFail = "redis.call('lpush', KEYS[1], 'lost'); return string.rep('x', 1e9)";

    private readonly BatchAppender _appender;
    private int _elements;

    public DeepCollectionTests() => _appender = NewEvaluator();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_kept_list_shows_exactly_the_writes_that_are_in_the_log(int seed)
    {
        var (random, other) = (new Random(seed), NewEvaluator());
        List<string> model = [.. Enumerable.Range(0, 400).Select(_ => NewElement())];
        Run(["rpush", "q", .. model]);
        for (int step = 0; step < Loops.Of(1500); step++)
        {
            string element = NewElement();
            CommitAll();
            switch (random.Next(12))
            {
                case 0:
                    Run(other, ["lset", "q", "0", model[0] = element]);
                    break;
                case 1:
                    Assert.Contains("memory", Run(["eval", PushAndFail, "1", "q"])[0]);
                    break;
                case 2:
                    var keep = Store.LastLsn;
                    Run(["lset", "q", "0", "truncated"]);
                    Store.TruncateAfter(keep, Assert.Null);
                    Node.RunDiskWork();
                    break;
                case 3:
                    RunTransaction(["copy", "q", "old", "replace"], ["lset", "q", "0", "replaced"], ["rename", "old", "q"]);
                    break;
                case 4:
                    RunTransaction(["lset", "q", "0", model[0] = element], ["expire", "q", "1000"]);
                    Run(["lset", "q", "-1", model[^1] = NewElement()]);
                    Assert.NotEqual(":-1", Run(["ttl", "q"])[0]);
                    break;
                case 5:
                    Run(["lset", "q", "0", "first"], ["lpush", "another", element], ["lset", "q", "0", model[0] = element]);
                    break;
                case 6 or 7 or 8:
                    Assert.Contains(model[0], Run(["lpop", "q"])[0]);
                    Run(["rpush", "q", element]);
                    model = [.. model[1..], element];
                    break;
                default:
                    Run(["lpush", "q", element]);
                    Assert.Contains(model[^1], Run(["rpop", "q"])[0]);
                    model = [element, .. model[..^1]];
                    break;
            }

            var reader = step % 100 == 0 ? NewEvaluator() : _appender;
            foreach (int index in (int[])[0, model.Count - 1, random.Next(model.Count)])
                Assert.Contains(model[index], Run(reader, ["lindex", "q", Text(index)])[0]);
        }
    }

    [Fact]
    public void Runs_that_move_members_of_a_deep_sorted_set_keep_its_ranks()
    {
        var (random, model) = (new Random(1), new Dictionary<string, int>());
        string[] members = [.. Enumerable.Range(0, 1000).Select(_ => NewElement())];
        for (int round = 0; round < Loops.Of(300); round++)
        {
            Run([.. Enumerable.Range(0, 1 + random.Next(40)).Select(_ => Change(members[random.Next(members.Length)]))]);
            CommitAll();
            if (round % 30 != 29) continue;
            string[] order = [.. model.OrderBy(each => each.Value).ThenBy(each => each.Key, StringComparer.Ordinal).Select(x => x.Key)];
            for (int rank = 0; rank < order.Length; rank++) Assert.Equal($":{rank}", Run(["zrank", "z", order[rank]])[0]);
        }

        string[] Change(string member)
        {
            int kind = random.Next(8), score = random.Next(-50, 1000);
            if (kind == 0) model.Remove(member);
            else model[member] = score + (kind == 1 ? model.GetValueOrDefault(member) : 0);
            return kind == 0 ? ["zrem", "z", member] : [kind == 1 ? "zincrby" : "zadd", "z", Text(score), member];
        }
    }

    [Theory]
    [InlineData("another appender")]
    [InlineData("a truncation")]
    [InlineData("a failed script")]
    [InlineData("a rename")]
    public void A_deep_sorted_set_has_the_ranks_that_are_in_the_log_after(string change)
    {
        const string addAndFail = "for i = 1, #ARGV, 2 do redis.call('zadd', KEYS[1], ARGV[i], ARGV[i + 1]) end; string.rep('x', 1e9)";
        string[] members = [.. Enumerable.Range(0, 2400).Select(_ => NewElement())];
        string[] Pairs(int parity) =>
            [.. members.Index().Where(x => x.Index % 2 == parity).SelectMany(x => new[] { Text(x.Index), x.Item })];
        void AssertRanks(int stride)
        {
            CommitAll();
            for (int i = 0; i < members.Length; i += stride) Assert.Equal($":{i / stride}", Run(["zrank", "z", members[i]])[0]);
        }

        Run(["zadd", "all", .. Pairs(0), .. Pairs(1)], ["zadd", "z", .. Pairs(0)]);
        AssertRanks(stride: 2);
        var keep = Store.LastLsn;
        if (change == "a rename") Run(["rename", "all", "z"]);
        else if (change == "a failed script") Assert.Contains("memory", Run(["eval", addAndFail, "1", "z", .. Pairs(1)])[0]);
        else Run(change == "a truncation" ? _appender : NewEvaluator(), ["zadd", "z", .. Pairs(1)]);
        if (change == "a truncation") Store.TruncateAfter(keep, Assert.Null);
        Node.RunDiskWork();
        AssertRanks(stride: change is "a truncation" or "a failed script" ? 2 : 1);
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private BatchAppender NewEvaluator() => new(Store, Node.Services.Hybrid, WritePolicy.Quorum);

    /// <summary>Three of them fill a leaf.</summary>
    private string NewElement() => $"<{++_elements}{new string('x', 140)}>";

    private void CommitAll()
    {
        Store.RequestFlush();
        Node.RunDiskWork();
        Store.AdvanceCommit(Store.LastLsn);
    }

    private string[] Run(params string[][] commands) => Run(_appender, commands);

    private string[] Run(BatchAppender appender, params string[][] commands)
    {
        var batch = CommandBatch.Rent();
        foreach (string[] command in commands)
        {
            if (command is ["ttl", var key]) batch.Add(CommandKind.TimeToLive, TestClient.Bytes(key));
            else TestClient.AddCall(batch, command);
        }

        return Evaluate(appender, batch);
    }

    private void RunTransaction(params string[][] commands)
    {
        var batch = CommandBatch.Rent();
        TestClient.AddTransaction(batch, nested =>
        {
            foreach (string[] command in commands)
            {
                if (command is ["expire", var key, _])
                    nested.Arguments.AddWithNumber(CommandKind.Expire, TestClient.Bytes(key), -1_000_000_000);
                else TestClient.AddCall(nested, command);
            }
        });
        Assert.DoesNotContain("ERR", Evaluate(_appender, batch)[0]);
    }

    private string[] Evaluate(BatchAppender appender, CommandBatch batch)
    {
        batch.Owner = this;
        for (var held = new HeldBatch(batch); appender.Evaluate(batch, new Term(1), held) is { Need: not Need.Nothing } evaluation;)
        {
            held.Advance(evaluation);
            held.Fetch = evaluation.Wanted;
            Assert.True(held.Fetch?.TryStart(held, Node, Node));
            Node.RunDiskWork();
        }

        string[] replies = [.. Enumerable.Range(0, batch.Count).Select(index => TestClient.Text(batch, index))];
        batch.Release();
        return replies;
    }
}
