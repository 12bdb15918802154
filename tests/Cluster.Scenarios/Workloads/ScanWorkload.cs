using System.Diagnostics;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Workloads;

/// <summary>Sets and deletes keys between the calls of one SCAN after another. A cursor outlives connections, nodes and leaders.</summary>
internal sealed class ScanWorkload(string prefix, int seed) : Workload(seed)
{
    private const int LiveKeysMax = 200;

    private static readonly string[] Counts = ["10", "100", "1000"];

    private readonly Dictionary<string, KeyWrites> _model = [];
    private readonly List<string> _live = [];
    private readonly HashSet<string> _returned = [];
    private readonly List<string> _violations = [];
    private readonly Tally _tally = new();
    private string _cursor = "0";
    private long _begin;

    public override async Task<IEnumerable<string>> JudgeAsync(RespClient reader, Tally tally)
    {
        // Finish the current scan, then run one that starts after the last write.
        long wanted = _tally["scan.complete"] + 2;
        await Poll.UntilAsync("the last scans end", async () =>
        {
            Take(await reader.AnswerAsync(NextCall("10000")));
            return _tally["scan.complete"] >= wanted ? null : $"cursor {_cursor}";
        });
        tally.Add(_tally);
        return _violations;
    }

    protected override async Task StepAsync(RespClient connection)
    {
        var write = new TimedWrite();
        if (Random.Next(LiveKeysMax) is var index && index < _live.Count)
        {
            string name = _live[index];
            _live.RemoveAt(index);
            _model[name] = _model[name] with { Delete = write };
            await WriteAsync(connection, write, "DEL", name);
        }
        else
        {
            string name = $"{prefix}:scanned:{_model.Count}";
            _model.Add(name, new KeyWrites(write));
            await WriteAsync(connection, write, "SET", name, name);
            if (write.IsAcknowledged) _live.Add(name);
        }

        var reply = await CallAsync(connection, NextCall(Counts[Random.Next(Counts.Length)]));
        if (reply.Kind != ReplyKind.Error) Take(reply);
    }

    private string[] NextCall(string count)
    {
        if (_cursor == "0") _begin = Stopwatch.GetTimestamp();
        return ["SCAN", _cursor, "MATCH", $"{prefix}:scanned:*", "COUNT", count];
    }

    private void Take(Reply reply)
    {
        if (reply.Items is not [var cursor, { Items: { } keys }]) throw new InvalidOperationException($"SCAN {_cursor}: {reply}");
        _cursor = cursor.Text;
        _returned.UnionWith(keys.Select(key => key.Text));
        if (_cursor != "0") return;
        if (ScanChecker.Check(_model, _begin, Stopwatch.GetTimestamp(), _returned) is { } violation) _violations.Add(violation);
        _tally.Add("scan.complete");
        _tally.Add("scan.keys", _returned.Count);
        _returned.Clear();
    }
}
